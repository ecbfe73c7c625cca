// Draws the faults and limits of a random run of a cluster.
#pragma once

#include <tests/raft/cluster.hpp>

namespace lockstep::raft::test {

/// Small limits, so that the test reaches all of them.
inline options narrow() {
    options o;
    o.window_bytes_max = 2000;
    o.append_bytes_max = 400;
    o.apply_bytes_max = 700;
    o.persist_bytes_max = 600;
    o.inflight_messages_max = 4;
    o.inflight_bytes_max = 2000;
    o.uncommitted_bytes_max = 4000;
    return o;
}

inline faults draw(random_generator& random) {
    faults f;
    f.fetch_fails_one_in = 10;
    if (random.one_in(3)) f.lose_one_in = random.between(5, 50);
    if (random.one_in(3)) f.repeat_one_in = random.between(3, 20);
    if (random.one_in(3)) f.delay_max = std::chrono::milliseconds(random.between(5, 300));
    if (random.one_in(3)) f.stall_one_in = random.between(20, 300);
    if (random.one_in(2)) f.crash_every_ms = random.between(100, 2000);
    if (random.one_in(2)) f.partition_every_ms = random.between(200, 3000);
    return f;
}

/// Also compacts logs, often completely, and installs snapshots from other nodes.
inline faults draw_compacting(random_generator& random) {
    faults f = draw(random);
    f.compact_one_in = random.between(1, 30);
    f.keep_max = random.one_in(2) ? 0 : random.below(30);
    if (random.one_in(2)) f.install_fails_one_in = random.between(2, 10);
    if (random.one_in(2)) f.crash_at_install_one_in = random.between(2, 10);
    if (random.one_in(3)) f.install_max = std::chrono::milliseconds(random.between(50, 2000));
    return f;
}

}  // namespace lockstep::raft::test
