"""The Conan recipe of the library: `conan create examples/packaging/conan`. See docs/installing.md."""

import re
from pathlib import Path
from typing import Any

from conan import ConanFile  # type: ignore[import]
from conan.tools.build import check_min_cppstd  # type: ignore[import]
from conan.tools.cmake import CMake, cmake_layout  # type: ignore[import]
from conan.tools.files import copy  # type: ignore[import]

SOURCES = ("CMakeLists.txt", "LICENSE", "include/*", "sim/*", "examples/packaging/*")


class Lockstep(ConanFile):  # type: ignore[misc]
    name = "lockstep"
    description = "A header-only Raft library for C++23, with a deterministic simulator"
    license = "BSL-1.0"
    package_type = "header-library"
    settings: Any = "os", "arch", "compiler", "build_type"  # Conan replaces the names with an object
    requires = "boost/[>=1.81 <2]", "cereal/[>=1.3 <2]", "openssl/[>=3 <5]", "xxhash/[>=0.8 <1]"
    generators = "CMakeDeps", "CMakeToolchain"
    no_copy_source = True

    def _repository(self) -> Path:
        return Path(self.recipe_folder).parents[2]

    def set_version(self) -> None:
        header = (self._repository() / "include/lockstep/version.hpp").read_text()
        self.version = re.findall(r'#define LOCKSTEP_VERSION "(.+)"', header)[0]

    def export_sources(self) -> None:
        for pattern in SOURCES:
            copy(self, pattern, self._repository(), self.export_sources_folder, excludes="build*")

    def validate(self) -> None:
        if self.settings.compiler.cppstd:
            check_min_cppstd(self, 23)

    def layout(self) -> None:
        cmake_layout(self)

    def package_id(self) -> None:
        self.info.clear()

    def build(self) -> None:
        CMake(self).configure({"LOCKSTEP_DEVELOPER": "OFF"})

    def package(self) -> None:
        CMake(self).install()
        copy(self, "LICENSE", self.source_folder, Path(self.package_folder) / "licenses")

    def package_info(self) -> None:
        # Only the library's own CMake package can define the compiled targets, so Conan must not generate another.
        self.cpp_info.set_property("cmake_find_mode", "none")
        self.cpp_info.builddirs = ["lib/cmake/lockstep"]
        self.cpp_info.includedirs = ["include", "include/lockstep-sim"]
        self.cpp_info.bindirs = []
        self.cpp_info.libdirs = []
