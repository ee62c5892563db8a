// Commands for libmycel and Python: `kernel compile` makes bundles for queues (client/kernel_compile.h), and `kernel
// describe` prints a signature. A peer starts `kernel holder` in its sandbox (hip/arrays/holder/holder.h).
#include "hip/user/compiler/queued.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "hip/arrays/common/operation.h"
#include "hip/arrays/gpus/choice.h"
#include "hip/arrays/holder/holder.h"
#include "core/file.h"
#include "hip/launcher/gpu_list.h"
#include "hip/user/compiler/background.h"
#include "hip/user/compiler/toolchain.h"
#include "hip/user/cpu/cpu_image.h"
#include "hip/user/formats/cache.h"
#include "hip/user/ir/module.h"
#include "tools/cli/client.h"
#include "tools/cli/verbs.h"
#include "tools/kernel/run.h"
#include "tools/task/input_watch.h"

enum { TARGETS_MS = 1000 };

static uint32_t find_own_gpu_targets(void)
{
    struct gpu_list gpus;
    if (!array_devices_wished() || array_targets_wished()) return array_targets_wished();
    gpu_list_find(&gpus);
    return gpu_list_targets(&gpus);
}

// The plainest target of this kind of processor serves members that come later.
static int find_targets(struct call *call, uint32_t *targets, uint32_t *of_members)
{
    const uint32_t own = kernel_cpu_targets(), cpus = kernel_targets_of(KERNEL_CPU);
    json_t *answer;
    *targets = UINT32_C(1) << (31 - __builtin_clz(own));
    const uint32_t wished = array_devices_wished() ? KERNEL_ALL_TARGETS : cpus;
    if (args_has(&call->args, "here")) {
        *targets |= find_own_gpu_targets();
        return 0;
    }
    const int status = client_ask(call, "map", json_pack("{s:b, s:i}", "targets", true, "patience_ms", TARGETS_MS),
                                  CLIENT_PATIENCE_MS, &answer);
    *of_members =
        field_number(answer, "silent", 0) > 0 ? KERNEL_BASE_TARGETS : (uint32_t)field_number(answer, "targets", 0);
    *targets |= (own & -own) | (*of_members & wished);
    json_decref(answer);
    return status;
}

static void cancel_compiling(int number)
{
    (void)number;
    toolchain_cancel();
}

// The compilers end with the program that waits for them, and this command then removes their files.
static void watch_caller(void)
{
    const struct sigaction cancel = {.sa_handler = cancel_compiling, .sa_flags = SA_RESTART};
    struct sigaction inherited;
    if (!sigaction(SIGINT, NULL, &inherited) && inherited.sa_handler != SIG_IGN) sigaction(SIGINT, &cancel, NULL);
    sigaction(SIGTERM, &cancel, NULL);
    input_watch_begin();
}

int command_kernel_compile(struct call *call)
{
    static struct kernel_run run = {.is_queued = true, .request.takes_interim = true};
    struct kernel_grid grid;
    char path[HOME_PATH_SIZE + 16];
    uint32_t targets = 0, of_members = 0;
    const pid_t program = getppid();
    snprintf(path, sizeof path, "%s/dependencies", args_text(&call->args, "output", "."));
    if (args_has(&call->args, "attached")) run.request.dependencies = fopen(path, "wxe");
    snprintf(path, sizeof path, "%s/prepared", args_text(&call->args, "output", "."));
    int status = kernel_run_read_source(call, &run, 1, &grid);
    if (!status) status = find_targets(call, &targets, &of_members);
    if (!status && args_has(&call->args, "attached")) watch_caller();
    const int turn = status || !kernel_cache_is_shared() ? -1 : kernel_cache_take_turn(run.request.source, true);
    if (!status) status = kernel_run_compile(call, &run, targets);
    if (turn >= 0) close(turn);
    if (!status) kernel_background_begin(&run.request, program);
    const int fd = status ? -1 : open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (!status && (fd < 0 || file_write(fd, run.request.bundle))) {
        output_error(&call->out, "IO", "can't write the compiled kernel to its temporary folder");
        status = core_error_exit(CORE_ERR_IO);
    }
    if (fd >= 0) close(fd);
    if (run.request.dependencies) fclose(run.request.dependencies);
    if (!status) output_json(json_pack("{s:{}, s:I}", "results", "member_targets", (json_int_t)of_members));
    kernel_run_close(&run);
    return status;
}

int command_kernel_describe(struct call *call)
{
    static struct kernel_run run;
    struct kernel_grid grid;
    struct mycel_code *code = NULL;
    int status = kernel_run_read_source(call, &run, 1, &grid);
    if (!status) status = kernel_run_name_arguments(call, &run);
    if (!status) status = kernel_run_compile(call, &run, 0);
    char *text = status || array_code_new(run.request.bundle, &code) ? NULL : mycel_code_describe(code);
    json_t *answer = text ? json_loads(text, 0, NULL) : NULL;
    if (answer) {
        json_object_set_new(answer, "results", json_object());
        json_object_set_new(answer, "kernel", json_string(run.bundle.signature.name));
        json_object_set_new(answer, "compile_seconds", json_real(run.compile_seconds));
        output_json(answer);
    } else if (!status) {
        output_error(&call->out, "NO_MEMORY", "out of memory for the kernel's signature");
        status = core_error_exit(CORE_ERR_NO_MEMORY);
    }
    free(text);
    array_code_release(code);
    kernel_run_close(&run);
    return status;
}

int command_kernel_holder(struct call *call)
{
    const char *const *words = call->args.words;
    const uint64_t memory = strtoull(words[4], NULL, 10);
    return array_holder_main(memory, words[0], words[1], words[2], words[3]);
}
