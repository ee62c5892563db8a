// `mycel kernel run` on the mesh: compiles for the members' devices, gives the task (node/task/kernel/kernel_task.h),
// and fetches its total and the objects with `out`. Results need every part, so the first one that fails ends the task.
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/file.h"
#include "core/sign.h"
#include "hip/user/compiler/background.h"
#include "hip/user/cpu/cpu_image.h"
#include "hip/user/formats/printed.h"
#include "runs/task/verdicts.h"
#include "node/task/kernel/kernel_task.h"
#include "tools/cli/client.h"
#include "tools/cli/verbs.h"
#include "tools/kernel/run.h"
#include "tools/task/input_watch.h"
#include "tools/task/task_audits.h"
#include "tools/task/task_result.h"

enum { TARGETS_MS = 1000, RETRIES = 1, FETCHES = 16, CODE_LATE = 124 };

struct mesh_run {
    struct call *call;
    struct kernel_run *run;
    struct kernel_task task;
    uint32_t replicas, targets;
    uint32_t audit_percent;
    bool prints;           // the buffer of printf has no fixed bits: it holds addresses, in the device's order
    struct client client;  // while it is open, this command is the task's caller, and no other launch follows it
    char id[CORE_ID_HEX];
    FILE *stream;  // the total's hex digits, as they come ..
    char *digits;  // .. into these
    size_t size;
    json_t *audits, *outvoted;  // as the peer has reported them; NULL: there are none
    bool ended;                 // all have come
};

static int fail(const struct mesh_run *m, enum core_err err, const char *text)
{
    output_error(&m->call->out, core_error_name(err), "%s", text);
    return core_error_exit(err);
}

// ---- giving the task ----

static json_t *program_words(const struct mesh_run *m)
{
    char plan[KERNEL_TASK_PLAN_TEXT];
    const char *words[KERNEL_TASK_WORDS];
    kernel_task_words(&m->task, plan, words);
    return json_pack("[ssss]", words[0], words[1], words[2], words[3]);
}

// The targets of this peer's task with the same launch and no caller; 0: there is none. Only the same bundle follows
// that task, whichever members answer now.
static uint32_t earlier_targets(struct mesh_run *m)
{
    if (!kernel_run_cut(m->run, &m->task.plan, KERNEL_TASK_PARTS / m->replicas)) return 0;
    json_t *answer = client_ask_quietly(m->call->home, "task_ls", json_object(), CLIENT_PATIENCE_MS);
    json_t *program = program_words(m), *task;
    uint32_t targets = 0;
    size_t i;
    json_array_foreach(json_object_get(answer, "tasks"), i, task)
    {
        const char *state = field_text(task, "state", "");
        const bool unfinished = strcmp(state, "running") == 0 || strcmp(state, "ready") == 0;
        const bool is_orphan = unfinished && field_true(task, "own") && !field_true(task, "has_caller");
        if (is_orphan && json_equal(program, json_object_get(task, "program")))
            targets = (uint32_t)field_number(task, "targets", 0) & KERNEL_ALL_TARGETS;
    }
    json_decref(program);
    json_decref(answer);
    return targets;
}

// This machine's CPU and NVIDIA cost little, and are the likeliest for members that come later. A launch with interim
// code is short, and GPUs have no such code.
static int compile_for_members(struct mesh_run *m, bool for_task)
{
    json_t *answer;
    const int status = client_ask(m->call, "map", json_pack("{s:b, s:i}", "targets", true, "patience_ms", TARGETS_MS),
                                  CLIENT_PATIENCE_MS, &answer);
    const uint32_t cpus = kernel_targets_of(KERNEL_CPU);
    const uint32_t own = UINT32_C(1) << (31 - __builtin_clz(kernel_cpu_targets()));
    uint32_t targets = (uint32_t)field_number(answer, "targets", 0) & KERNEL_ALL_TARGETS;
    if (!m->run->request.takes_interim) targets |= kernel_targets_of(KERNEL_NVIDIA) & KERNEL_BASE_TARGETS;
    if (field_number(answer, "silent", 0) > 0) targets |= KERNEL_BASE_TARGETS;
    if (m->run->steps.has_offers) targets = cpus;  // a holder that lends nothing names no target
    json_decref(answer);
    if (status) return status;
    if (for_task && (m->targets = earlier_targets(m))) return kernel_run_compile(m->call, m->run, m->targets);
    m->targets = own | (targets & (m->task.on_cpus ? cpus : 0)) | (targets & (m->task.on_gpus ? ~cpus : 0));
    return kernel_run_compile(m->call, m->run, m->targets);
}

int kernel_run_compile_for_steps(struct call *call, struct kernel_run *run)
{
    static struct mesh_run m;
    const char *on = args_text(&call->args, "on", "both");
    m = (struct mesh_run){
        .call = call, .run = run, .task = {.on_cpus = strcmp(on, "gpu") != 0, .on_gpus = strcmp(on, "cpu") != 0}};
    return compile_for_members(&m, false);
}

static bool send_file(int to, const char *name, struct slice bytes)
{
    uint8_t head[TASK_STREAM_HEAD];
    struct writer w = writer_over(head, sizeof head);
    write_u8(&w, TASK_STREAM_SENT);
    write_u64(&w, bytes.size);
    write_u32(&w, (uint32_t)strlen(name));
    return !file_write(to, (struct slice){head, w.size}) &&
           !file_write(to, (struct slice){(const uint8_t *)name, strlen(name)}) && !file_write(to, bytes);
}

static int send_files(const struct kernel_run *run, int to)
{
    static const uint8_t end[TASK_STREAM_HEAD] = {0};
    bool good = send_file(to, LAUNCHER_BUNDLE, run->request.bundle);
    for (uint32_t i = 0; i < run->launch.count && good; i++) {
        char name[32];
        snprintf(name, sizeof name, LAUNCHER_INPUT, i);
        if (kernel_is_sent(&run->launch.arguments[i]))
            good = send_file(to, name, (struct slice){run->buffers[i], run->launch.arguments[i].value});
    }
    return !good || file_write(to, (struct slice){end, sizeof end});
}

static json_t *make_request(const struct mesh_run *m)
{
    return json_pack("{s:o, s:I, s:I, s:I, s:i, s:I, s:I, s:b, s:s, s:b}", "program", program_words(m), "targets",
                     (json_int_t)m->targets, "parts", (json_int_t)m->task.plan.parts, "seconds",
                     (json_int_t)args_seconds(&m->call->args, "timeout", DEFAULT_PART_HOURS * UINT64_C(3600)),
                     "retries", RETRIES, "replicas", (json_int_t)m->replicas, "audits", (json_int_t)m->audit_percent,
                     "may_differ", m->prints, "reduce", "sum", "unattended", !isatty(STDERR_FILENO));
}

// ---- following it ----

// The first line of the part's error output, without its "mycel: ".
static void read_cause(const struct mesh_run *m, const json_t *result, char cause[TASK_WORDS])
{
    const char *tmp = getenv("TMPDIR");
    struct task_result r;
    char words[TASK_WORDS] = "";
    if (!task_result_open(m->call, result, tmp && *tmp ? tmp : "/var/tmp", &r)) {
        task_result_last_words(&r, words);
        task_result_drop(&r);
    }
    const char *text = words + (strncmp(words, "mycel: ", 7) == 0 ? 7 : 0);
    snprintf(cause, TASK_WORDS, "%.*s", (int)strcspn(text, "\n"), text);
    output_line(cause);
}

static int report_failure(const struct mesh_run *m, const json_t *result)
{
    const struct launcher_plan *plan = &m->task.plan;
    const uint32_t part = (uint32_t)field_number(result, "part", 0) % plan->parts;
    const uint32_t first = launcher_first_block(plan, part), last = first + launcher_blocks(plan, part) - 1;
    const char *peer = field_text(result, "peer", "?");
    const bool differs = strcmp(field_text(result, "state", ""), "differs") == 0;
    const enum core_err err = differs                                          ? CORE_ERR_VERIFY_FAILED
                              : field_number(result, "status", 0) == CODE_LATE ? CORE_ERR_TIMED_OUT
                                                                               : CORE_ERR_FAILED;
    char what[TASK_WORDS + 256], cause[TASK_WORDS] = "";
    if (err == CORE_ERR_FAILED) read_cause(m, result, cause);
    if (differs)
        snprintf(what, sizeof what,
                 "has different results on %s and %s, and no third member confirms either: look for a race with 'mycel "
                 "kernel check'",
                 peer, field_text(result, "checked_by", "?"));
    else if (err == CORE_ERR_TIMED_OUT)
        snprintf(what, sizeof what, "timed out on %s: look for an endless loop, or raise --timeout", peer);
    else
        snprintf(what, sizeof what, "faulted on %s: %s", peer, cause);
    json_t *more = json_pack("{s:I, s:[I, I], s:s}", "part", (json_int_t)part, "blocks", (json_int_t)first,
                             (json_int_t)last, "peer", peer);
    output_error_with(&m->call->out, more, core_error_name(err), "part %u (blocks %u to %u) %s", part, first, last,
                      what);
    json_decref(more);
    return core_error_exit(err);
}

// The caller frees the bytes, also if there are none.
static struct slice decode(const char *digits)
{
    const size_t size = strlen(digits) / 2;
    uint8_t *bytes = malloc(size + 1);
    return (struct slice){bytes, bytes && hex_decode(bytes, size, digits) ? size : 0};
}

static void show_progress(const struct mesh_run *m, const json_t *progress)
{
    const struct slice totals = decode(field_text(progress, "totals", ""));
    const double share = field_number(progress, "counted", 0) / m->task.plan.parts;
    kernel_run_progress(m->call, m->run, (uint64_t)(share * m->run->blocks), totals);
    free((void *)(uintptr_t)totals.data);
}

static void take_devices(const struct mesh_run *m, const json_t *answer)
{
    size_t i;
    json_t *row;
    json_array_foreach(json_object_get(answer, "devices"), i, row)
    {
        const double blocks = field_number(row, "blocks", 0), seconds = field_number(row, "busy_us", 0) / 1e6;
        kernel_run_add_device(m->run, field_text(row, "peer", "?"), field_text(row, "device", "?"), (uint64_t)blocks,
                              seconds);
        json_object_set_new(json_array_get(m->run->devices, i), "share",
                            json_real(blocks / m->run->blocks / m->replicas));
    }
    json_array_foreach(json_object_get(answer, "members"), i, row)
    {
        const char *why = field_text(row, "why", "");
        if (field_true(row, "alive") && why[0] && strcmp(why, TASK_WHY_CONVICTED) != 0)
            output_note(&m->call->out, "%s %s.", field_text(row, "peer", "?"), why);
    }
}

// It is printed with -q, too: the owner of that device needs to hear of it.
static int take_conviction(struct mesh_run *m, json_t *conviction)
{
    struct call loud = *m->call;
    const json_t *by = json_object_get(conviction, "by");
    const char *first = json_string_value(json_array_get(by, 0)), *second = json_string_value(json_array_get(by, 1));
    loud.out.quiet = m->call->out.quiet && m->call->out.json;
    kernel_run_warn(
        &loud, m->run,
        "%s computed part %.0f wrongly on %s, and takes no more parts: %s and %s agree on other bits. A race "
        "can cause this, too; look for one with 'mycel kernel check'",
        field_text(conviction, "peer", "?"), field_number(conviction, "part", 0), field_text(conviction, "device", "?"),
        first ? first : "?", second ? second : "?");
    if (!m->outvoted) m->outvoted = json_array();
    json_array_append(m->outvoted, conviction);
    if (!field_true(conviction, "casts_doubt")) return 0;
    return fail(m, CORE_ERR_VERIFY_FAILED,
                "several members were outvoted, and they may have agreed on wrong bits, so there is no result; look "
                "for a race with 'mycel kernel check'");
}

static int take_answer(struct mesh_run *m, json_t *answer)
{
    const char *piece = field_text(answer, "total_text", NULL);
    if (piece) return fputs(piece, m->stream) < 0 ? fail(m, CORE_ERR_NO_MEMORY, "out of memory for the totals") : 0;
    client_make_safe(answer);
    const char *id = field_text(json_object_get(answer, "task"), "id", NULL);
    if (id) snprintf(m->id, sizeof m->id, "%s", id);
    if (json_object_get(answer, "progress")) show_progress(m, json_object_get(answer, "progress"));
    take_devices(m, answer);
    if (json_object_get(answer, "outvoted")) return take_conviction(m, json_object_get(answer, "outvoted"));
    if (!m->audits) m->audits = json_incref(json_object_get(answer, "audits"));
    m->ended = json_object_get(answer, "reduced");
    const json_t *failed = json_array_get(json_object_get(answer, "results"), 0);
    return failed ? report_failure(m, failed) : 0;
}

static int follow(struct mesh_run *m, struct client *c)
{
    int status = 0, final = 0;
    for (bool last = false; !status && !m->ended;) {
        json_t *answer;
        if (last) return final ? final : fail(m, CORE_ERR_REFUSED, "the task was cancelled");
        status = client_next(c, -1, &answer, &last, &final);
        if (answer) status = take_answer(m, answer);
        json_decref(answer);
        if (!status && client_interrupted()) status = core_error_exit(CORE_ERR_INTERRUPTED);
    }
    return status;
}

static int give_and_follow(struct mesh_run *m)
{
    int ends[2];
    fflush(NULL);
    const pid_t writer = pipe2(ends, O_CLOEXEC) ? -1 : fork();
    if (writer == 0) {
        close(ends[0]);
        _exit(send_files(m->run, ends[1]));
    }
    if (writer < 0) return fail(m, CORE_ERR_IO, "can't start the process that sends the inputs");
    close(ends[1]);
    int status = client_send_file(&m->client, "task_run", make_request(m), ends[0]);
    close(ends[0]);
    if (!status) status = follow(m, &m->client);
    kill(writer, SIGKILL);  // it has ended, unless this command was interrupted
    waitpid(writer, NULL, 0);
    return status;
}

// ---- results ----

// They lie from `at` on in the object's `size` bytes, in front of its last one.
static int take_changes(const struct mesh_run *m, uint32_t part, int fd, uint64_t at, uint64_t size)
{
    const struct launcher_plan *plan = &m->task.plan;
    uint8_t *object = mmap(NULL, size, PROT_READ, MAP_PRIVATE | MAP_POPULATE, fd, 0);
    if (object == MAP_FAILED) return fail(m, CORE_ERR_NO_MEMORY, "out of memory for a part's changes");
    const int status = kernel_run_merge(m->call, m->run, (struct slice){object + at, size - at - 1},
                                        launcher_first_block(plan, part), launcher_blocks(plan, part));
    munmap(object, size);
    return status;
}

// The object has the part's elements of each `out`, without those of threads beyond the grid's end.
static int take_out(const struct mesh_run *m, uint32_t part, int fd)
{
    const struct launcher_plan *plan = &m->task.plan;
    const uint64_t threads = kernel_launch_threads(&plan->launch), first = launcher_first_block(plan, part) * threads;
    const uint64_t end = part + 1 < plan->parts ? launcher_first_block(plan, part + 1) * threads : plan->launch.over;
    enum core_err err = CORE_ERR_OK;
    uint64_t at = 0;
    struct stat st;
    for (uint32_t i = 0; i < plan->launch.count && !err; i++) {
        if (plan->launch.arguments[i].kind != KERNEL_OUT) continue;
        const uint64_t each = kernel_buffer_size(&plan->launch, i, 1) / threads;
        err = file_read_at(fd, (uint8_t *)m->run->buffers[i] + first * each, (end - first) * each, at);
        at += (end - first) * each;
    }
    const bool has_arrays = kernel_launch_has_arrays(&plan->launch);
    if (err || fstat(fd, &st) || (has_arrays ? (uint64_t)st.st_size <= at : (uint64_t)st.st_size != at))
        return fail(m, CORE_ERR_MALFORMED, "a member returned an `out` of another size");
    return has_arrays ? take_changes(m, part, fd, at, (uint64_t)st.st_size) : 0;
}

// Several at a time, since each may cost round trips.
static int fetch_outs(const struct mesh_run *m, const struct core_hash *objects)
{
    static struct task_object fetches[FETCHES];
    const uint32_t parts = m->task.plan.parts;
    int status = 0;
    for (uint32_t asked = 0, part = 0; part < asked || (part < parts && !status);) {
        char name[2 * CORE_HASH_SIZE + 1];
        if (!status && asked < parts && asked < part + FETCHES) {
            hex_encode(name, objects[asked].bytes, CORE_HASH_SIZE);
            status = task_object_ask(m->call, name, &fetches[asked % FETCHES]);
            asked += !status;
            continue;
        }
        struct task_object *o = &fetches[part % FETCHES];
        if (!status) status = task_object_wait(o);
        if (!status) status = take_out(m, part, o->fd);
        task_object_close(o);
        part++;
    }
    return status;
}

static int take_total(struct mesh_run *m)
{
    const struct launcher_plan *plan = &m->task.plan;
    struct core_hash *objects = calloc(plan->parts, sizeof *objects);
    const struct slice total = decode(fflush(m->stream) ? "" : m->digits);
    const enum core_err err =
        objects && total.data ? kernel_total_split(plan, total, &m->run->totals, objects) : CORE_ERR_NO_MEMORY;
    int status =
        err ? fail(m, err, err == CORE_ERR_MALFORMED ? "the totals aren't those of this kernel" : core_error_text(err))
            : 0;
    if (!status && launcher_has_out(plan)) status = fetch_outs(m, objects);
    free((void *)(uintptr_t)total.data);
    free(objects);
    return status;
}

// Errors don't matter here: the task has ended already, or ends by itself.
static void end_task(const struct mesh_run *m, bool taken)
{
    client_forget_interrupt();
    json_decref(client_ask_quietly(m->call->home, taken ? "task_taken" : "task_cancel",
                                   json_pack("{s:s, s:b}", "task", m->id, "delete", true), 2 * CLIENT_PATIENCE_MS));
}

int kernel_run_refuse_size(const struct call *call, const struct kernel_run *run)
{
    const char *name = core_error_name(CORE_ERR_TOO_LARGE);
    if (run->undivided[0])
        output_error(&call->out, name,
                     "kernel %s must run as one part, since %s; but a part has at most 1 GiB of results. It runs with "
                     "--here",
                     run->bundle.signature.name, run->undivided);
    else
        output_error(&call->out, name,
                     "a part would have more than 1 GiB of results; use smaller blocks, or a smaller `out`");
    return core_error_exit(CORE_ERR_TOO_LARGE);
}

static int run_task(struct mesh_run *m)
{
    struct kernel_run *run = m->run;
    if (!kernel_run_cut(run, &m->task.plan, KERNEL_TASK_PARTS / m->replicas))
        return kernel_run_refuse_size(m->call, run);
    if (run->undivided[0])
        output_note(&m->call->out, "%s runs as one part, on one core or GPU: %s.", m->task.name, run->undivided);
    m->stream = open_memstream(&m->digits, &m->size);
    if (!m->stream) return fail(m, CORE_ERR_NO_MEMORY, "out of memory");
    int status = client_open(&m->client, m->call);
    const bool is_open = !status;
    if (!status) status = give_and_follow(m);
    if (!status) status = take_total(m);
    if (!status) kernel_record_keep(m->call, run, m->id);
    if (m->id[0]) end_task(m, !status);
    if (is_open) client_close(&m->client);
    json_decref(run->more);
    if (!status && m->audits && !m->call->out.json) task_audits_note(&m->call->out, m->audits);
    run->more = json_pack("{s:s, s:o*, s:o*}", "id", m->id, "audits", m->audits, "outvoted", m->outvoted);
    fclose(m->stream);
    free(m->digits);
    return status;
}

int kernel_run_on_mesh(struct call *call, struct kernel_run *run)
{
    static struct mesh_run m;
    const char *on = args_text(&call->args, "on", "both");
    const uint64_t replicas = args_number(&call->args, "replicas", DEFAULT_REPLICAS);
    m = (struct mesh_run){.call = call, .run = run, .replicas = (uint32_t)replicas};
    m.task.on_cpus = strcmp(on, "gpu") != 0;
    m.task.on_gpus = strcmp(on, "cpu") != 0;
    memcpy(m.task.name, run->bundle.signature.name, sizeof m.task.name);
    if (replicas > 2) return fail(&m, CORE_ERR_USAGE, "--replicas takes 1 or 2");
    const char *wrong = task_audits_check_flags(&call->args);
    if (wrong) return fail(&m, CORE_ERR_USAGE, wrong);
    m.prints = kernel_printed_parameter(&run->bundle.signature) >= 0;
    m.audit_percent = (uint32_t)args_number(&call->args, "audits", 0);
    if (m.prints && m.audit_percent) {
        kernel_run_warn(call, run, "%s isn't audited: it may call printf, whose buffer has no fixed bits", m.task.name);
        m.audit_percent = 0;
    }
    int status = kernel_run_weigh_interim(call, run, m.task.on_cpus);
    if (!status) status = compile_for_members(&m, true);
    if (status) return status;
    kernel_background_begin(&run->request, getpid());
    if (run->request.scalar[0] && m.task.on_cpus) output_note(&call->out, "not vectorised: %s", run->request.scalar);
    client_catch_interrupts();
    if (args_has(&call->args, "attached")) input_watch_begin();
    return run_task(&m);
}

int command_kernel_launcher(struct call *call)
{
    const char *const *words = call->args.words;
    return launcher_main(words[0], words[1], words[2], words[3]);
}
