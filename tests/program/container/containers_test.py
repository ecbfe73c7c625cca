"""Builds the image, and runs three containers of it under runc, as the Compose file and the StatefulSet describe them.

containers.sh gives this test a network and mounts of its own. A hosts file stands in for the names of both systems.
"""
from __future__ import annotations

import contextlib
import dataclasses
import http.client
import importlib
import itertools
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import time
import unittest
from collections.abc import Callable
from typing import Any

from nodes import NodeProcess

TOP = pathlib.Path(__file__).resolve().parents[3]
PACKAGE = TOP / "examples/lockstep/package/container"
MANUAL = (TOP / "docs/operating/containers.md").read_text()
BRIDGE = "nodes"
IPV4, IPV6 = "10.77.0.", "fd77::"  # a number completes the address


def run(*words: object) -> str:
    return subprocess.run([str(word) for word in words], check=True, stdout=subprocess.PIPE, text=True).stdout


def documents(name: str) -> list[Any]:
    yaml = importlib.import_module("yaml")  # Debian's package has no types
    return list(yaml.safe_load_all((PACKAGE / name).read_text()))


def add_address(address: str, link: str, *options: str) -> None:
    words = [f"{address}/64", "nodad"] if ":" in address else [f"{address}/24"]
    run("ip", *options, "address", "add", *words, "dev", link)


@dataclasses.dataclass
class Plan:
    """What a YAML file says about one container."""

    name: str
    arguments: list[str]
    volume_path: str
    secret_path: str
    health_port: int
    is_read_only: bool
    volume_owner: tuple[int, int]
    volume_mode: int
    subnets: tuple[str, ...] = (IPV4,)  # the first has the primary address
    address_variable: str = ""  # Kubernetes replaces $(VARIABLE) in the arguments with that address
    root_capabilities: tuple[str, ...] = ()  # with any, the node runs as user 0


class Container:
    numbers = itertools.count(2)

    def __init__(self, plan: Plan, home: pathlib.Path, image: pathlib.Path) -> None:
        self.plan, self.home, self.image = plan, home, image
        self.bundle = home / plan.name
        self.volume = self.bundle / "volume"
        self.files = self.volume / pathlib.Path(plan.arguments[1]).relative_to(plan.volume_path)
        self.runc = ["runc", "--root", str(home / "runc")]
        self.id = f"lockstep-test-{os.getpid()}-{plan.name}"
        self.process: NodeProcess | None = None
        self.address = ""
        self.take_new_volume()

    def take_new_volume(self) -> None:
        shutil.rmtree(self.volume, ignore_errors=True)
        self.volume.mkdir(parents=True)
        os.chown(self.volume, *self.plan.volume_owner)
        self.volume.chmod(self.plan.volume_mode)

    def start(self, arguments: list[str] | None = None) -> None:
        """Each start gets new IP addresses. The arguments replace those of the plan."""
        number = next(self.numbers)
        addresses = [f"{subnet}{number}" for subnet in self.plan.subnets]
        network, self.address = f"node{number}", addresses[0]
        run("ip", "netns", "add", network)
        run("ip", "link", "add", network, "master", BRIDGE, "up", "type", "veth", "peer", "eth0", "netns", network)
        if IPV6 not in self.plan.subnets:
            run("ip", "netns", "exec", network, "sh", "-c", "echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6")
        for address in addresses:
            add_address(address, "eth0", "-n", network)
        for link in ("lo", "eth0"):
            run("ip", "-n", network, "link", "set", link, "up")
        hosts = self.home / "hosts"
        others = [line for line in hosts.read_text().splitlines() if line.split()[1] != self.plan.name]
        hosts.write_text("\n".join([*others, *(f"{address} {self.plan.name}" for address in addresses), ""]))
        variable = f"$({self.plan.address_variable})"
        words = [word.replace(variable, self.address) for word in arguments or self.plan.arguments]
        (self.bundle / "config.json").write_text(json.dumps(self.configuration(network, words)))
        self.process = NodeProcess([*self.runc, "run", "--bundle", self.bundle, self.id], self.bundle / "log")

    def configuration(self, network: str, arguments: list[str]) -> Any:
        config = json.loads((self.image / "config.json").read_text())
        config["root"] = {"path": str(self.image / "rootfs"), "readonly": self.plan.is_read_only}
        config["process"].update(terminal=False, capabilities={}, args=config["process"]["args"] + arguments)
        if self.plan.root_capabilities:
            held = dict.fromkeys(("bounding", "effective", "permitted"), self.plan.root_capabilities)
            config["process"].update(user={"uid": 0, "gid": 0}, capabilities=held)
        binds = {
            self.plan.volume_path: (self.volume, "rw"),
            self.plan.secret_path: (self.home / "secret", "ro"),
            "/etc/hosts": (self.home / "hosts", "ro"),
            "/etc/host.conf": (self.home / "host.conf", "ro"),
        }
        config["mounts"] = [mount for mount in config["mounts"] if mount["destination"] not in binds]
        for inside, (outside, access) in binds.items():
            config["mounts"].append({"destination": inside, "source": str(outside), "options": ["bind", access]})
        for namespace in config["linux"]["namespaces"]:
            if namespace["type"] == "network":
                namespace["path"] = f"/run/netns/{network}"
        return config

    def stop(self, signal: str = "TERM") -> int | None:
        if self.process and self.process.poll() is None:
            run(*self.runc, "kill", self.id, signal)
        return self.wait()

    def wait(self) -> int | None:
        return self.process.wait(30) if self.process else None

    def command(self, *words: str) -> str:
        return run(*self.runc, "exec", self.id, "lockstep", *words, self.plan.arguments[1])

    def health(self) -> int:
        """0 while the port is closed."""
        connection = http.client.HTTPConnection(self.address, self.plan.health_port, timeout=5)
        with contextlib.suppress(OSError), contextlib.closing(connection):
            connection.request("GET", "/readyz")
            return connection.getresponse().status
        return 0

    def log(self) -> str:
        return self.process.said() if self.process else ""


class ImageTagTest(unittest.TestCase):
    def test_the_pods_and_the_manual_name_this_version(self) -> None:
        versions = re.findall(r'LOCKSTEP_VERSION "(.*)"', (TOP / "include/lockstep/version.hpp").read_text())
        for name in ("statefulset.yaml", "leave.yaml"):
            self.assertEqual(re.findall(r"image: lockstep:(\S+)", (PACKAGE / name).read_text()), versions, name)
        self.assertEqual(set(re.findall(r"REGISTRY/lockstep:(\S+)", MANUAL)), set(versions))


class ContainersTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        run("ip", "link", "add", BRIDGE, "address", "02:00:00:00:00:01", "up", "type", "bridge")
        for subnet in (IPV4, IPV6):
            add_address(f"{subnet}1", BRIDGE)

    def setUp(self) -> None:
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="lockstep-containers-")))
        self.image = self.home / "image"
        run(PACKAGE / "build_image.sh", os.environ["LOCKSTEP"], self.home / "layout")
        run("umoci", "unpack", "--image", f"{self.home}/layout:latest", self.image)
        user = json.loads((self.image / "config.json").read_text())["process"]["user"]
        self.user = (user["uid"], user["gid"])
        self.assertNotIn(0, self.user)
        self.assertIn("USER {}:{}\n".format(*self.user), (PACKAGE / "Containerfile").read_text())
        recipe = re.findall(r"^    (chmod .*secret)$", MANUAL, re.MULTILINE)[0]
        subprocess.run(recipe, shell=True, check=True, cwd=self.home, umask=0o077)
        self.assertEqual((self.home / "secret").stat().st_uid, os.getuid())
        for name, text in (("hosts", ""), ("host.conf", "multi on\n")):  # all addresses of a name, as in DNS
            (self.home / name).write_text(text)
            (self.home / name).chmod(0o644)
        self.nodes: list[Container] = []

    def services(self) -> list[Plan]:
        plans = []
        for name, service in documents("compose.yaml")[0]["services"].items():
            path = service["volumes"][0].split(":")[1]
            model = (self.image / f"rootfs{path}").stat()
            port = next(int(word.split(":")[1]) for word in service["command"] if word.startswith("--metrics="))
            secret, owner = f"/run/secrets/{service['secrets'][0]}", (model.st_uid, model.st_gid)
            plans.append(Plan(name, service["command"], path, secret, port, service["read_only"], owner, model.st_mode))
        return plans

    def test_the_compose_file(self) -> None:
        self.live_through(self.services())
        self.lose_two_volumes(re.findall(r"docker compose run --rm a (.*)", MANUAL)[0].split())

    def test_files_of_several_users(self) -> None:
        named = re.findall(r"`(\w+)`", re.findall(r"the\scapabilities\s[^.]*", MANUAL)[0])
        plans = self.services()
        for plan in plans:
            plan.arguments = [*plan.arguments, "--owners=numbers", "--xattrs", "--hide-conflicts"]
            plan.root_capabilities = tuple(f"CAP_{name}" for name in named)
        self.live_through(plans)
        first, second, third = self.nodes
        first.stop()
        for node in (first, second):
            (node.files / "file").write_text(node.plan.name)
        os.chown(first.files / "file", 33, 34)
        os.setxattr(first.files / "file", "user.note", b"1")
        second.command("barrier")
        first.start()
        self.expect_three_voters()
        first.command("barrier", "--all")
        (copy,) = third.files.glob(".file.conflict-*")
        self.assertEqual((copy.stat().st_uid, copy.stat().st_gid, os.getxattr(copy, "user.note")), (33, 34, b"1"))

    def test_pods_with_ipv6_disabled(self) -> None:
        self.live_through(self.pods(IPV4))

    def test_pods_with_only_ipv6(self) -> None:
        self.live_through(self.pods(IPV6))

    def test_pods_with_both_kinds_of_address(self) -> None:
        self.live_through(self.pods(IPV4, IPV6))

    def test_the_pod_that_leaves(self) -> None:
        pod = documents("leave.yaml")[0]["spec"]
        spec = documents("statefulset.yaml")[1]["spec"]
        model = spec["template"]["spec"]
        self.assertEqual(pod["securityContext"], model["securityContext"])
        self.assertIn(pod["containers"][0]["volumeMounts"][0], model["containers"][0]["volumeMounts"])
        claim = spec["volumeClaimTemplates"][0]["metadata"]["name"]
        self.assertEqual(pod["volumes"][0]["persistentVolumeClaim"]["claimName"], f"{claim}-NODE")
        self.live_through(self.pods(IPV4))
        self.lose_two_volumes(pod["containers"][0]["args"])

    def pods(self, *subnets: str) -> list[Plan]:
        objects = {each["kind"]: each for each in documents("statefulset.yaml")}
        service, spec = objects["Service"], objects["StatefulSet"]["spec"]
        pod = spec["template"]["spec"]
        container, rights = pod["containers"][0], pod["securityContext"]
        self.assertEqual(spec["serviceName"], service["metadata"]["name"])
        self.assertEqual(spec["podManagementPolicy"], "Parallel")
        self.assertTrue(service["spec"]["publishNotReadyAddresses"])
        self.assertEqual(rights["fsGroupChangePolicy"], "OnRootMismatch")
        self.assertEqual((rights["runAsUser"], rights["runAsGroup"]), self.user)
        self.assertNotIn("livenessProbe", container)
        self.assertEqual(container["readinessProbe"]["httpGet"]["path"], "/readyz")
        mounts = {mount["name"]: mount["mountPath"] for mount in container["volumeMounts"]}
        fields = {each["valueFrom"]["fieldRef"]["fieldPath"]: each["name"] for each in container.get("env", [])}
        return [
            Plan(
                name=f"{objects['StatefulSet']['metadata']['name']}-{number}.{spec['serviceName']}",
                arguments=container["args"],
                volume_path=mounts[spec["volumeClaimTemplates"][0]["metadata"]["name"]],
                secret_path=mounts["secret"] + "/secret",
                health_port=container["readinessProbe"]["httpGet"]["port"],
                is_read_only=container["securityContext"]["readOnlyRootFilesystem"],
                volume_owner=(0, rights["fsGroup"]),
                volume_mode=0o2775,
                subnets=subnets,
                address_variable=fields.get("status.podIP", ""),
            )
            for number in range(spec["replicas"])
        ]

    def live_through(self, plans: list[Plan]) -> None:
        first, second, third = self.nodes = [Container(plan, self.home, self.image) for plan in plans]
        for node in self.nodes:
            self.assertTrue(node.plan.is_read_only)
            self.addCleanup(node.stop, "KILL")
        first.start()
        second.start()
        self.expect_waiting(first, third)
        third.start()
        self.expect_three_voters()
        (second.files / "file").write_text("kept")
        second.command("barrier", "--all")

        for node in self.nodes:
            self.assertEqual(node.stop(), 0)
        first.take_new_volume()
        first.start()
        self.expect_waiting(first, second)
        second.start()
        third.start()
        self.expect_three_voters()
        self.assertEqual((first.files / "file").read_text(), "kept")

    def lose_two_volumes(self, cure: list[str]) -> None:
        *lost, survivor = self.nodes
        for node in lost:
            node.stop()
        for node in lost:
            node.take_new_volume()
            node.start()
        survivor.stop()
        survivor.start(cure)
        self.assertEqual(survivor.wait(), 0, survivor.log())
        survivor.start()
        self.expect_three_voters()
        survivor.command("barrier", "--all")
        self.assertEqual([(node.files / "file").read_text() for node in self.nodes], ["kept"] * 3)

    def expect_waiting(self, node: Container, missing: Container) -> None:
        self.until(lambda: f"waits for {missing.plan.name}:" in node.log())
        self.assertEqual(node.health(), 503)

    def expect_three_voters(self) -> None:
        def members(node: Container) -> list[tuple[str, bool]]:
            listed = json.loads(node.command("members", "--json"))["members"]
            return sorted((each["address"].split(":")[0], each["voter"]) for each in listed)

        wanted = [(node.plan.name, True) for node in self.nodes]
        self.until(lambda: all(node.health() == 200 and members(node) == wanted for node in self.nodes))

    def until(self, holds: Callable[[], bool]) -> None:
        deadline = time.monotonic() + 90
        while not holds():
            if time.monotonic() > deadline:
                self.fail("".join(f"\n{node.plan.name}:\n{node.log()}" for node in self.nodes))
            time.sleep(0.3)


if __name__ == "__main__":
    unittest.main()
