"""A machine with the vendors' real libraries, above the stand-ins of tests/fake/modules. It needs root.

All commands of its world run in one mount namespace, with their own /dev, /sys and /etc. Its libraries lie in
/usr/local/src, which sandboxes show.
"""
import glob
import os
import pathlib
import shutil
import subprocess

from harness import ROOT, Peer, Skipped, World, await_lending, c_compiler, equal, system_has, until
from support.kernels.fake_gpus import fake
from support.rank_jobs import Job, hand_over, stand_in

MODULES = pathlib.Path(ROOT, "tests/fake/modules")
SOURCES = "/usr/local/src"
MIB = 1 << 20
# A module serves every process, so bubblewrap passes its stand-in on.
BWRAP = '#!/bin/sh\nexec {}/bwrap --setenv LD_PRELOAD "{}" "$@"\n'
ENTER = """#!/bin/sh
exec nsenter --mount=/proc/{}/ns/mnt sh -c 'cd "$0" && LD_PRELOAD="{}" exec "$@"' "$PWD" {} "$@"
"""
# The properties of a node that ROCr needs, beside those of its own. They are a Radeon RX 7900 XTX's.
KFD_GPU = {"simd_count": 192, "mem_banks_count": 1, "io_links_count": 1, "simd_id_base": 2147487744,
           "max_waves_per_simd": 16, "lds_size_in_kb": 64, "num_gws": 64, "wave_front_size": 32, "array_count": 12,
           "simd_arrays_per_engine": 2, "cu_per_simd_array": 8, "simd_per_cu": 2, "max_slots_scratch_cu": 32,
           "vendor_id": 4098, "device_id": 29772, "num_sdma_engines": 2, "num_sdma_queues_per_engine": 6,
           "num_cp_queues": 8, "max_engine_clk_fcompute": 2400, "fw_version": 2020, "capability": 537010816,
           "debug_prop": 1495, "sdma_fw_version": 20, "num_xcc": 1}


class Workstation:
    """Call one of the methods `with_`, and then start peers."""

    def __init__(self, world: World) -> None:
        if not (system_has("root") and system_has("fuse") and os.path.isdir(SOURCES)):
            raise Skipped("NO FUSE HERE: a workstation needs root, device nodes and mounts")
        stand_in(world)  # It installs mycel. Jobs take the system's Python.
        self.world, self.folder = world, pathlib.Path(world.path("workstation"))
        self.library = ""  # the real one, at its path inside
        self.variables: dict[str, str] = {}  # of a peer that has the GPUs
        self._nodes = ["fuse 10 229"]
        for name in ("etc", "src/rocr", "src/ziglang", "sys/class", "sys/bus", "sys/devices/virtual"):
            (self.folder / name).mkdir(parents=True)
        for path in (fake()["MYCEL_CUDA_LIBRARY"], MODULES / "count_gpus.py", "/usr/bin/bwrap"):
            shutil.copy(path, self.folder / "src")

    def write(self, name: str, text: object) -> None:
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"{text}")

    def _build_module(self, source: str, *flags: str) -> str:
        subprocess.run([*c_compiler(), "-shared", "-fPIC", "-D_GNU_SOURCE", *flags,
                        "-o", self.folder / "src/module.so", MODULES / source, "-ldl"], check=True)
        return f"{SOURCES}/module.so"

    def _boot(self, preloaded: str, *words: str) -> None:
        world = self.world
        self.write("nodes", "".join(f"{line}\n" for line in self._nodes))
        self.write("bwrap", BWRAP.format(SOURCES, preloaded))
        (self.folder / "bwrap").chmod(0o755)
        script = pathlib.Path(__file__).with_suffix(".sh")
        keeper = subprocess.Popen(["unshare", "--mount", "--propagation", "private", "sh", script, self.folder, *words],
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        world.processes.append(keeper)
        assert keeper.stdout
        equal(keeper.stdout.readline(), "ready\n", "the workstation's namespace")
        world.binary = world.file("bin/on-workstation", ENTER.format(keeper.pid, preloaded, world.binary))
        os.chmod(world.binary, 0o755)
        del world.env["MYCEL_SYSTEM"]

    # ---- AMD ----

    def _write_properties(self, folder: str, values: dict[str, int]) -> None:
        text = "".join(f"{name} {value}\n" for name, value in values.items())
        self.write(f"sys/class/kfd/kfd/topology/nodes/{folder}/properties", text)

    def _add_amd_gpu(self, node: int, version: int, memory_bytes: int) -> None:
        device, render = f"/sys/bus/pci/devices/0000:0{node}:00.0", f"renderD{127 + node}"
        self._nodes.append(f"dri/{render} 1 5")  # a copy of /dev/zero, which can be mapped
        self.write(f"{device[1:]}/mem_info_vram_total", memory_bytes)
        self.write(f"{device[1:]}/mem_info_vram_used", 0)
        (self.folder / "sys/class/drm" / render).mkdir(parents=True)
        (self.folder / "sys/class/drm" / render / "device").symlink_to(device)
        self.write(f"sys/class/kfd/kfd/topology/nodes/{node}/gpu_id", f"{1000 + node}\n")
        own = {"gfx_target_version": version, "location_id": node << 8, "drm_render_minor": 127 + node,
               "unique_id": node}
        self._write_properties(f"{node}", KFD_GPU | own)
        self._write_properties(f"{node}/mem_banks/0", {"heap_type": 1, "size_in_bytes": memory_bytes})
        for folder, start, end in ((f"0/io_links/{node - 1}", 0, node), (f"{node}/io_links/0", node, 0)):
            self._write_properties(folder, {"type": 2, "node_from": start, "node_to": end, "weight": 20, "flags": 1})

    def with_radeon_and_graphics(self, has_hip: bool = True) -> "Workstation":
        """The Radeon is amd:0, on bus 1. Without HIP, ROCm comes only with the jobs, as with PyTorch's wheels."""
        rocr = f"{ROOT}/.cache/rocr"
        if not os.path.exists(f"{rocr}/ready"):
            raise Skipped("NO ROCR HERE: ./run-tests --gate fetches it from conda-forge")
        self._nodes.append("kfd 1 5")
        self._add_amd_gpu(1, 110000, 24576 * MIB)
        self._add_amd_gpu(2, 100306, 512 * MIB)
        self._write_properties("0", {"cpu_cores_count": os.cpu_count() or 1, "mem_banks_count": 1, "io_links_count": 2})
        self._write_properties("0/mem_banks/0", {"heap_type": 0, "size_in_bytes": 16384 * MIB})
        for name, text in (("nodes/0/gpu_id", "0"), ("generation_id", "1"), ("system_properties", "platform_id 0")):
            self.write(f"sys/class/kfd/kfd/topology/{name}", f"{text}\n")
        (self.folder / "sys/devices/virtual/kfd").symlink_to("/sys/class/kfd")
        self.library = f"{SOURCES}/rocr/libhsa-runtime64.so.1"
        self.variables = {"MYCEL_HIP_LIBRARY": f"{SOURCES}/libfakegpu.so" if has_hip else "/absent",
                          "MYCEL_FAKE_ABOVE": self.library}
        compiler, = glob.glob(f"{ROOT}/.venv/lib/*/site-packages/ziglang")  # for AMD's kernels
        self.world.env["MYCEL_CLANG"] = f"{SOURCES}/ziglang/zig"
        # That ROCr needs a newer libstdc++ than Debian 12's.
        self._boot(f"{self._build_module('amdkfd.c')} {SOURCES}/rocr/libstdc++.so.6", f"{rocr}/lib", compiler)
        return self

    # ---- NVIDIA ----

    def with_two_geforces(self) -> "Workstation":
        """They are on the buses 1 and 2."""
        found = glob.glob(f"{ROOT}/.cache/nvidia/root/**/libcuda.so.*.*", recursive=True)
        if not found:
            raise Skipped("NO LIBCUDA HERE: ./run-tests --deep fetches it from Debian")
        libraries, _, self.version = found[0].partition("/libcuda.so.")
        for name in ("libcuda.so.1", "libnvidia-ml.so.1"):
            shutil.copy(f"{libraries}/{name}", self.folder / "src")
        self._nodes += ["nvidiactl 195 255", "nvidia0 195 0", "nvidia1 195 1", "nvidia-uvm 508 0"]
        files = {"version": self.version, "proc/modules": "nvidia_uvm 1 0 - Live 0x0\nnvidia 1 0 - Live 0x0\n",
                 "proc/devices": "Character devices:\n195 nvidia\n195 nvidia-frontend\n195 nvidiactl\n508 nvidia-uvm\n",
                 "proc/driver/nvidia/params": "ModifyDeviceFiles: 0\nDeviceFileMode: 438\n",
                 "sys/module/nvidia/initstate": "live\n", "sys/module/nvidia_uvm/initstate": "live\n"}
        for minor in range(2):
            files[f"proc/driver/nvidia/gpus/0000:0{minor + 1}:00.0/information"] = f"Device Minor: \t {minor}\n"
        for name, text in files.items():
            self.write(f"src/module/{name}", text)
        self.library = f"{SOURCES}/libcuda.so.1"
        self.variables = {"MYCEL_CUDA_LIBRARY": f"{SOURCES}/libfakegpu.so", "MYCEL_FAKE_ABOVE": self.library,
                          "MYCEL_NVML_LIBRARY": f"{SOURCES}/libnvidia-ml.so.1"}
        self._boot(self._build_module("nvidia.c", f'-DLIBRARY_VERSION="{self.version}"'))
        return self

    # ---- its peers and their work ----

    @property
    def count_gpus(self) -> tuple[str, ...]:
        """The command that prints "status 0, buses [1]"."""
        return "python3", f"{SOURCES}/count_gpus.py", self.library

    def start_owner(self) -> Peer:
        hand_over(self.world, self.world.folder)
        return self._await_gpus(self.world.founder("anna", env=self.variables))

    def start_lender(self, starter: Peer, *flags: str) -> Peer:
        """The starter gives up its own GPUs first."""
        starter.run("down")
        starter.up("--cpus", "1", "--gpus", "none")
        ben = self.world.member("ben", starter, "--lend", "tasks", "--rest", "never", "--lend-share", "100",
                                "--lend-gpu", *flags, env=self.variables)
        await_lending(self._await_gpus(ben))
        until(lambda: starter.states().get("ben") == "alive", "the starter knows the lender")
        return ben

    @staticmethod
    def _await_gpus(peer: Peer) -> Peer:
        until(lambda: peer.log().count("device.found") + peer.log().count("device.for_scripts") >= 2,
              lambda: f"it has two GPUs:\n{peer.log()[-1500:]}")
        return peer

    def job(self, starter: Peer, *words: str) -> Job:
        trust = ("--trust", "ben") if "ben" in starter.states() else ()
        return Job(self.world, starter, "/usr", *trust, *words, verb="job run")
