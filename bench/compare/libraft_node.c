// A node of libraft that is its own client. It takes the orders of ../replication_latency/commit_node.cpp.
//
//     libraft_node plain|tuned|failover ID DIRECTORY LISTEN ID=ADDRESS...
//
// A plain node calls raft_apply() for each entry. A tuned node passes all entries of one turn of the event loop in one
// call, and sets TCP_NODELAY on its connections. Its result says whether the calls had batches.
// A node for a failover is a tuned one with the time-outs of failover.py.
#include <raft.h>
#include <raft/uv.h>

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { entry_bytes = 256, max_in_flight = 1024, max_samples = 1 << 24 };

// libraft 0.15 does not define its version. With 0.22, a run that passes several entries to raft_apply() never ends.
#ifdef RAFT_VERSION_NUMBER
static const bool can_batch = false;
static struct raft_uv_transport node_transport = {.version = 1};
#else
static const bool can_batch = true;
static struct raft_uv_transport node_transport;
#endif

static struct raft node;
static bool is_tuned;
static uv_idle_t proposer;

static struct {
    bool is_running;
    unsigned wanted, in_flight;
    uint64_t counts_from_ns, until_ns;
    size_t samples;
} run;
static uint64_t latencies_ns[max_samples];

static void check(int status, const char* step) {
    if (status == 0) return;
    fprintf(stderr, "%s: error %d: %s\n", step, status, raft_errmsg(&node));
    exit(1);
}

static void abandon(void) {
    if (run.is_running) puts("failed the node lost leadership");
    run.is_running = false;
}

static void on_applied(struct raft_apply* request, int status, void* result) {
    (void)result;
    free(request);
    if (status != 0) abandon();
}

// Each entry begins with the time of its proposal.
static void propose(unsigned count) {
    struct raft_buffer entries[max_in_flight];
    const uint64_t now_ns = uv_hrtime();
    for (unsigned i = 0; i < count; ++i) {
        entries[i] = (struct raft_buffer){raft_calloc(1, entry_bytes), entry_bytes};
        memcpy(entries[i].base, &now_ns, sizeof now_ns);
    }
    run.in_flight += count;
    if (raft_apply(&node, malloc(sizeof(struct raft_apply)), entries, count, on_applied) != 0) abandon();
}

static int compare(const void* left, const void* right) {
    const uint64_t a = *(const uint64_t*)left, b = *(const uint64_t*)right;
    return (a > b) - (a < b);
}

static double percentile_us(size_t percent) { return (double)latencies_ns[(run.samples * percent - 1) / 100] / 1e3; }

static void finish(uint64_t now_ns) {
    run.is_running = false;
    qsort(latencies_ns, run.samples, sizeof *latencies_ns, compare);
    printf("result {\"p50_us\": %f, \"p99_us\": %f, \"per_second\": %f, \"batches\": %s}\n", percentile_us(50),
           percentile_us(99), (double)run.samples * 1e9 / (double)(now_ns - run.counts_from_ns),
           is_tuned && can_batch ? "true" : "false");
}

static void refill(uv_idle_t* idle) {
    uv_idle_stop(idle);
    while (run.is_running && run.in_flight < run.wanted)
        propose(is_tuned && can_batch ? run.wanted - run.in_flight : 1);
}

static int apply(struct raft_fsm* machine, const struct raft_buffer* entry, void** result) {
    (void)machine;
    *result = NULL;
    if (!run.is_running) return 0;
    const uint64_t now_ns = uv_hrtime();
    uint64_t proposed_ns;
    memcpy(&proposed_ns, entry->base, sizeof proposed_ns);
    if (now_ns >= run.counts_from_ns) latencies_ns[run.samples++] = now_ns - proposed_ns;
    --run.in_flight;
    if (now_ns < run.until_ns && run.samples + 2 * max_in_flight < max_samples) uv_idle_start(&proposer, refill);
    else if (run.in_flight == 0) finish(now_ns);
    return 0;
}

// Handles "run IN_FLIGHT MILLISECONDS". The first tenth of the time is warm-up.
static void take_order(uv_poll_t* input, int status, int events) {
    (void)input, (void)status, (void)events;
    char line[64];
    unsigned wanted, milliseconds;
    if (fgets(line, sizeof line, stdin) == NULL) exit(0);
    check(sscanf(line, "run %u %u", &wanted, &milliseconds) != 2 || wanted > max_in_flight, "invalid order");
    // The entries of an abandoned run must not count in the next.
    if (raft_state(&node) != RAFT_LEADER || raft_last_applied(&node) < raft_last_index(&node)) {
        puts("failed not the leader");
        return;
    }
    const uint64_t now_ns = uv_hrtime(), duration_ns = milliseconds * UINT64_C(1000000);
    run.is_running = true;
    run.wanted = wanted;
    run.in_flight = 0;
    run.samples = 0;
    run.counts_from_ns = now_ns + duration_ns / 10;
    run.until_ns = now_ns + duration_ns;
    uv_idle_start(&proposer, refill);
}

// libraft has no option for TCP_NODELAY, but lets its user replace the functions of the transport.
static struct raft_uv_transport plain_transport;
static raft_uv_connect_cb on_plain_connect;

static void on_connect(struct raft_uv_connect* request, uv_stream_t* stream, int status) {
    if (status == 0) check(uv_tcp_nodelay((uv_tcp_t*)stream, 1), "TCP_NODELAY");
    on_plain_connect(request, stream, status);
}

static int connect_without_delay(struct raft_uv_transport* transport, struct raft_uv_connect* request, raft_id id,
                                 const char* address, raft_uv_connect_cb callback) {
    on_plain_connect = callback;
    return plain_transport.connect(transport, request, id, address, on_connect);
}

// All nodes must list the members in the same order.
static void bootstrap(raft_id self, const char* listen, char** peers, raft_id members) {
    struct raft_configuration configuration;
    raft_configuration_init(&configuration);
    for (raft_id id = 1; id <= members; ++id) {
        const char* address = id == self ? listen : strchr(*peers++, '=') + 1;
        check(raft_configuration_add(&configuration, id, address, RAFT_VOTER), "raft_configuration_add");
    }
    check(raft_bootstrap(&node, &configuration), "raft_bootstrap");
    raft_configuration_close(&configuration);
}

int main(int argc, char** argv) {
    static struct raft_io io;
    static struct raft_fsm machine = {.version = 1, .apply = apply};
    static uv_poll_t input;
    check(argc < 5, "usage: libraft_node plain|tuned|failover ID DIRECTORY LISTEN ID=ADDRESS...");
    is_tuned = strcmp(argv[1], "plain") != 0;
    const raft_id self = strtoull(argv[2], NULL, 10);
    setlinebuf(stdout);
    signal(SIGPIPE, SIG_IGN);

    uv_loop_t* loop = uv_default_loop();
    check(raft_uv_tcp_init(&node_transport, loop), "raft_uv_tcp_init");
    plain_transport = node_transport;
    if (is_tuned) node_transport.connect = connect_without_delay;
    check(raft_uv_init(&io, loop, argv[3], &node_transport), "raft_uv_init");
    check(raft_init(&node, &io, &machine, self, argv[4]), "raft_init");
    bootstrap(self, argv[4], argv + 5, (raft_id)argc - 4);
    raft_set_snapshot_threshold(&node, UINT_MAX);  // Lockstep's node takes no snapshots either
    if (strcmp(argv[1], "failover") == 0) {
        raft_set_heartbeat_timeout(&node, 100);
        raft_set_election_timeout(&node, 500);
        raft_set_pre_vote(&node, true);  // without it, the two followers often split their votes
    }
    check(raft_start(&node), "raft_start");

    check(uv_idle_init(loop, &proposer), "uv_idle_init");
    check(uv_poll_init(loop, &input, fileno(stdin)), "uv_poll_init");
    check(uv_poll_start(&input, UV_READABLE, take_order), "uv_poll_start");
    return uv_run(loop, UV_RUN_DEFAULT);
}
