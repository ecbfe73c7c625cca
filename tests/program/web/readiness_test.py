"""GET /readyz on real nodes of each role."""
import json
import os
import shutil
from concurrent.futures import ThreadPoolExecutor

from nodes import Cluster, Node, cluster, request, until


def probed_node(nodes: Cluster, *options: str) -> Node:
    """It is not started."""
    node = Node(nodes.root, len(nodes.nodes) + 1, "--metrics", nodes.free_address(), *options)
    nodes.cleanup.callback(node.kill)
    nodes.nodes.append(node)
    return node


def join(nodes: Cluster, *role: str) -> Node:
    invitation = nodes.nodes[0].ask("invite", *role).split()[-1]
    node = probed_node(nodes, "--listen", nodes.free_address(), "--join", invitation)
    node.start()
    return node


def passes(node: Node, probe: str = "/readyz") -> bool:
    status, text = request(node.options[1], probe, Host="pod.example.org")
    assert status in (200, 503), text
    return status == 200


def get_ready(*nodes: Node) -> None:
    until("the nodes are ready", lambda: all(passes(node) for node in nodes))


def each_volume_goes_once_the_last_node_is_ready(nodes: Cluster) -> None:
    (secret := nodes.root / "secret").write_text(os.urandom(32).hex())
    names = [nodes.free_address() for _ in range(3)]
    common = ("--secret", str(secret), "--cluster", ",".join(names))
    pods = [probed_node(nodes, "--listen", name, *common) for name in names]
    with ThreadPoolExecutor(len(pods)) as threads:
        list(threads.map(Node.start, pods))
    get_ready(*pods)
    pods[0].save("page")
    pods[0].barrier()
    for pod in pods:
        pod.kill()
        shutil.rmtree(pod.directory.parent)
        pod.directory.mkdir(parents=True)
        pod.start()
        get_ready(pod)
        status = json.loads(pod.ask("status", "--json"))
        assert any(member["voter"] for member in status["members"] if member["id"] == status["id"])
        assert (pod.directory / "page").exists()


def only_a_reader_is_ready_without_a_majority(nodes: Cluster) -> None:
    voter = nodes.add()
    reader, learner = join(nodes, "--reader"), join(nodes, "--learner")
    get_ready(reader, learner)
    voter.kill()
    until("the leader is missed", lambda: not passes(reader, "/healthz") and not passes(learner))
    assert passes(reader)
    voter.start()
    get_ready(learner)


def witness_needs_its_vote_and_a_server_its_missed_files(nodes: Cluster) -> None:
    first = nodes.add()
    witness = join(nodes, "--witness")
    until("the witness works", lambda: passes(witness, "/healthz"))
    assert not passes(witness)
    second = join(nodes)
    get_ready(witness, second)
    second.kill()
    first.save("film", os.urandom(4 << 20).hex())
    first.barrier()
    get_ready(witness)
    second.start()
    get_ready(second)
    assert (second.directory / "film").exists()


def node_with_an_emptied_directory_is_not_ready(nodes: Cluster) -> None:
    nodes.add().save("page")
    nodes.nodes[0].barrier()
    node = join(nodes)
    get_ready(node)
    node.barrier()
    node.kill()
    (node.directory / "page").unlink()
    shutil.rmtree(node.directory / ".lockstep")
    node.start()
    until("the probe says why", lambda: "missing here" in request(node.options[1], "/readyz")[1])


for case in (
    node_with_an_emptied_directory_is_not_ready,
    each_volume_goes_once_the_last_node_is_ready,
    only_a_reader_is_ready_without_a_majority,
    witness_needs_its_vote_and_a_server_its_missed_files,
):
    print(case.__name__)
    with cluster() as members:
        case(members)
