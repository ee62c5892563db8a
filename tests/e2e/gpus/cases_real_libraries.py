"""Jobs, tasks and launchers under the vendors' real libraries, above stand-ins for the kernel's modules."""
import pathlib
import re

from harness import World, case, equal, expect
from support.doctor import named
from support.kernels.fake_gpus import TEST_GUARD
from support.rank_jobs import hand_over
from support.workstation import Workstation

COVERS = ("hip/gpu", "node/task/gpus", "node/sandbox", "tests/fake/modules")
MAIN_CASES = ()
GATE_CASES = ("real_rocr_starts_with_one_of_two_gpus",)
ONE_GPU = "status 0, buses [1]"
BOTH_GEFORCES = "--gpus", "nvidia:0,nvidia:1"  # Otherwise the machine's two peers divide them.
KERNEL = "__global__ void count(uint64_t *sum) { atomicAdd(sum, (uint64_t)1); }"


@case
def real_rocr_starts_with_one_of_two_gpus(world: World) -> None:
    """In a job at home and on a lender, in a task, and in a kernel's launcher."""
    pc = Workstation(world).with_radeon_and_graphics()
    anna = pc.start_owner()
    pc.job(anna, "--gpus", "1", "--", *pc.count_gpus).ends(0, ONE_GPU)
    pc.job(anna, "--gpus", "2", "--", *pc.count_gpus).ends(0, "buses [1, 2]", "the graphics of anna's processor")
    ben = pc.start_lender(anna)
    said = pc.job(anna, "--gpus", "1", "--", *pc.count_gpus).ends(0, "starting on ben")
    said += anna.run("task", "run", "-q", "--gpu", "--", *pc.count_gpus).out
    equal(len(re.findall(r"status 0, buses \[[12]\]", said)), 2, f"the starts with one GPU in {said}")

    source = world.file("count.hip", KERNEL)
    said = anna.run("kernel", "run", source, "--over", "64", "--block", "64", "--on", "gpu", "sum=sum:1").out
    expect("sum = 64\n" in said, said)
    logs = {path.read_text() for path in pathlib.Path(ben.home).glob("tasks/*/worker-*/err")}
    expect(logs - {""} == {"the real library shows 1 GPUs\n"}, f"the launchers' output: {logs}")


@case
def real_rocr_gets_an_unlent_gpus_node_only_by_consent(world: World) -> None:
    """Until then tasks run as in 1.7, and a job doesn't start there."""
    pc = Workstation(world).with_radeon_and_graphics()
    anna = pc.start_owner()
    ben = pc.start_lender(anna, "--gpus", "amd:0")
    expect("mycel lend --lend-amd-nodes" in ben.run("lend").out, "`lend` names the command")
    named(ben, "gpu-amd-nodes", "mycel lend --lend-amd-nodes")
    equal(anna.run("task", "run", "-q", "--gpu", "--", "ls", "/dev/dri").out, "renderD128\n", "a task's nodes")
    said = pc.job(anna, "--gpus", "1", "--", *pc.count_gpus).ends(4, "mycel lend --lend-amd-nodes")
    expect("buses" not in said, said)
    equal(anna.run("task", "run", "-q", "--gpu", "--", "ls", "/dev/dri").out, "renderD128\n", "a later task's nodes")

    ben.run("lend", "--lend-amd-nodes")
    pc.job(anna, "--gpus", "1", "--", *pc.count_gpus).ends(0, ONE_GPU)
    holder = pc.job(anna, "--gpus", "1", "--", "sh", "-c", "echo holds; sleep 300").says("holds")
    equal(anna.run("task", "run", "-q", "--", "ls", "/dev/dri").out, "renderD129\n", "the nodes without a GPU")
    ben.run("lend", "--lend-amd-nodes", "no")
    holder.ends(1)


@case
def real_rocr_of_a_job_needs_no_rocm_on_the_host(world: World) -> None:
    """Only Linux tells the peer its GPUs. A second job waits for the Radeon, unless the graphics is named."""
    pc = Workstation(world).with_radeon_and_graphics(has_hip=False)
    anna = pc.start_owner()
    report = anna.json("hw", "--test", env=pc.variables, guard=TEST_GUARD, status=None)["test"]
    equal([(job["device"], job["state"]) for job in report["jobs"]], [("amd:0", "passed"), ("amd:1", "passed")], "hw")
    first = pc.job(anna, "--gpus", "1", "--", "sh", "-c", "echo holds; until [ -e end ]; do sleep 0.1; done")
    first.says("holds")
    second = pc.job(anna, "--gpus", "1", "--", *pc.count_gpus).says("waiting: ")
    world.file("project/end", "")
    second.ends(0, ONE_GPU)

    ben = pc.start_lender(anna, "--gpus", "amd:1", "--lend-amd-nodes")
    said = pc.job(anna, "--gpus", "1", "--", *pc.count_gpus).ends(0, "status 0, buses [2]")
    expect("warning" not in said, said)
    ben.run("lend", "--gpus", "amd:0", "--lend-amd-nodes", "no")
    pc.job(anna, "--gpus", "1", "--", *pc.count_gpus).ends(4, "mycel lend --lend-amd-nodes")


@case
def real_libcuda_shows_a_jobs_gpus_until_its_upgrade(world: World) -> None:
    """After the upgrade, the library and the module have different versions."""
    pc = Workstation(world).with_two_geforces()
    anna = pc.start_owner()
    pc.job(anna, "--gpus", "1", "--", *pc.count_gpus).ends(0, ONE_GPU)
    ben = pc.start_lender(anna, "--gpus", "nvidia:1")
    pc.job(anna, "--gpus", "1", "--", *pc.count_gpus).ends(0, "status 0, buses [2]")
    equal(anna.run("task", "run", "-q", "--gpu", "--", *pc.count_gpus).out.count(","), 1, "the commas of one GPU")

    pc.write("src/module/version", "525.147.05")
    job = pc.job(anna, "--gpus", "1", "--", *pc.count_gpus).says("waiting: ")
    named(ben, "gpu-withdrawn", "nvidia:1", "different versions", "reboot")
    expect("needs a reboot" in job.text and "buses" not in job.text, job.text)
    pc.write("src/module/version", pc.version)
    job.ends(0, "status 0, buses [2]")


@case
def real_libcuda_needs_its_files_in_the_sandbox(world: World) -> None:
    """A fault that only sandboxes have withdraws the GPUs from members' work. The owner's jobs keep them."""
    pc = Workstation(world).with_two_geforces()
    anna = pc.start_owner()
    ben = pc.start_lender(anna, *BOTH_GEFORCES)
    wrapper = pc.folder / "bwrap"
    whole = wrapper.read_text()
    without_module = 'case "$*" in *unshare-all*) exec /usr/local/src/bwrap "$@" ;; esac\n'
    wrapper.write_text(whole.replace("exec ", f"{without_module}exec "))
    job = pc.job(anna, "--gpus", "2", "--", *pc.count_gpus).says("doesn't start in a sandbox")
    named(ben, "gpu-withdrawn", "mycel hw --test")
    report = ben.json("hw", "--test", env=pc.variables, guard=TEST_GUARD, status=None)["test"]
    equal([job["state"] for job in report["jobs"]], ["failed", "failed"], "the trials of `hw --test`")
    pc.job(ben, "--gpus", "1", "--host", "ben", "--", *pc.count_gpus).ends(0, ONE_GPU)
    wrapper.write_text(whole)
    job.ends(0, "status 0, buses [1, 2]")


@case
def real_libcuda_jobs_get_the_hosts_settings(world: World) -> None:
    """From NCCL's file, the peer's variables and mycel.conf, but no names of interfaces."""
    pc = Workstation(world)
    pc.write("etc/nccl.conf", "NCCL_P2P_DISABLE=1\nNCCL_SOCKET_IFNAME=eth7\nNCCL_NET=IB\nNCCL_NET_GDR_LEVEL=0\n")
    pc.with_two_geforces()
    pc.variables |= {"NCCL_SHM_DISABLE": "1", "NCCL_IB_HCA": "mlx5", "MYCEL_CONF": world.path("mycel.conf")}
    world.file("mycel.conf", "gpu-env = NCCL_ALGO=Ring\ngpu-env = HSA_XNACK=0\n")
    hand_over(world, world.folder)
    anna = pc.start_owner()
    command = "echo seen: $(env | grep -E '^(NCCL|HSA|HIP)_' | sort) / $(cat /etc/nccl.conf)"
    show = "--gpus", "2", "--", "sh", "-c", command
    variables = "seen: HSA_XNACK=0 NCCL_ALGO=Ring NCCL_SHM_DISABLE=1 / "
    pc.job(anna, *show).ends(0, variables)
    pc.start_lender(anna, *BOTH_GEFORCES)
    pc.job(anna, *show).ends(0, f"{variables}NCCL_P2P_DISABLE=1 NCCL_NET_GDR_LEVEL=0\n")
    anna.run("down")
    for setting in ("NCCL_SOCKET_IFNAME=eth0", "CUDA_VISIBLE_DEVICES=0", "PATH=/", "NCCL_ALGO"):
        expect("--gpu-env takes" in anna.up("--gpu-env", setting, status=2).err, setting)
    pathlib.Path(anna.home, "mycel.conf").write_text("gpu-env = NCCL_ALGO=Ring\ngpu-env = PATH=/\n")
    expect("not 'PATH'" in anna.run("doctor", "--json", status=1).out, "doctor names the line")
