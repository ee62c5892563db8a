#include "hip/gpu/gpu_fault.h"

static const struct {
    const char *text, *remedy;
} faults[GPU_FAULTS] = {
    [GPU_FAULT_NONE] = {"it has failed a check", "run `mycel doctor` on its machine"},
    [GPU_FAULT_LOST] = {"it doesn't answer its driver",
                        "check `dmesg`; a GPU that has fallen off the bus needs a reboot of the machine"},
    [GPU_FAULT_MISMATCH] = {"the driver's library doesn't match its kernel module, which needs a reboot",
                            "reboot the machine, which loads the upgraded module; restarting the peer doesn't help"},
    [GPU_FAULT_DRIVER] = {"its driver doesn't start with it in a new process",
                          "check `dmesg`, and reload the driver's kernel modules or reboot the machine"},
    [GPU_FAULT_UNOPENED] = {"it can't be opened",
                            "end the programs that fill or hold it; if there are none, check `dmesg`"},
    [GPU_FAULT_UNSUPPORTED] = {"mycel has no kernels for it, so jobs get it only after a restart of the peer",
                               "restart the peer: `mycel down`, then `mycel up --detach`"},
    [GPU_FAULT_SANDBOX] = {"its driver doesn't start in a sandbox", "run `mycel hw --test`, and report what it prints"},
    [GPU_FAULT_HIDDEN_NODES] = {"ROCm needs all AMD GPUs' nodes (mycel lend --lend-amd-nodes)",
                                "agree with `mycel lend --lend-amd-nodes`"},
};

const char *gpu_fault_text(uint64_t fault)
{
    return faults[fault < GPU_FAULTS ? fault : GPU_FAULT_NONE].text;
}

const char *gpu_fault_remedy(uint64_t fault)
{
    return faults[fault < GPU_FAULTS ? fault : GPU_FAULT_NONE].remedy;
}
