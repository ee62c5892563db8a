#include "tools/record/kernel_replay.h"

#include <sched.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "core/check.h"
#include "hip/user/cpu/guards.h"
#include "hip/user/formats/results.h"
#include "runs/ledger/record/write.h"
#include "tools/cli/client.h"

enum {
    BATCH_BYTES = 64 << 20,      // of an answer
    LAUNCHER_BYTES = 256 << 20,  // of memory that a launcher needs beside the kernel's buffers
    SHOWN_VALUES = 100,
};

struct range {
    uint32_t next, end;  // parts that aren't compared yet
    int answers;         // -1: the slot is free
};

struct replaying {
    const struct call *call;
    struct kernel_replay *replay;
    const struct launcher_plan *plan;
    struct replay_sandbox sandbox;
    struct slice code;
    struct kernel_bundle bundle;
    struct range slots[REPLAY_SLOTS_MAX];
    uint32_t slot_count, running;
    uint32_t next, compared;  // the first part that no slot has had; the number of equal ones
    // ---- of a whole replay ----
    struct aggregate totals;
    struct kernel_merge merge;
    uint8_t *outs[KERNEL_PARAMETERS_MAX];
};

__attribute__((format(printf, 3, 4))) static enum core_err fail(const struct replaying *p, enum core_err err,
                                                                const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(p->replay->why, sizeof p->replay->why, format, args);
    va_end(args);
    return err;
}

// ---- preparing ----

static enum core_err compile(struct replaying *p)
{
    const struct kernel_contents *k = p->replay->contents;
    const struct kernel_launch *launch = &p->plan->launch;
    enum core_err err = replay_sandbox_compile(&p->sandbox, &k->sources, &p->code);
    if (err) return err;
    if (kernel_bundle_read(&p->bundle, p->code)) return fail(p, CORE_ERR_FAILED, "the compiler's output is invalid");
    if (strcmp(p->bundle.signature.name, k->log.task.name) != 0 || !kernel_launch_fits(launch, &p->bundle.signature))
        return fail(p, CORE_ERR_VERIFY_FAILED, "its source has another kernel or other parameters than its task");
    err = replay_sandbox_put(&p->sandbox, LAUNCHER_BUNDLE, p->code);
    for (uint32_t i = 0; i < launch->count && !err; i++) {
        char name[32];
        snprintf(name, sizeof name, LAUNCHER_INPUT, i);
        if (kernel_is_sent(&launch->arguments[i])) err = replay_sandbox_put(&p->sandbox, name, k->inputs[i]);
    }
    return err ? err : launcher_inputs_pad(launch, p->sandbox.sent, NULL);
}

static uint64_t out_size(const struct launcher_plan *plan, uint32_t argument)
{
    const struct kernel_launch *l = &plan->launch;
    return l->arguments[argument].kind == KERNEL_OUT ? kernel_buffer_size(l, argument, kernel_launch_blocks(l)) : 0;
}

static enum core_err open_results(struct replaying *p)
{
    const struct kernel_launch *l = &p->plan->launch;
    void *given[KERNEL_PARAMETERS_MAX];
    char text[TEXT_SIZE];
    uint64_t bytes = kernel_changes_most(l);
    for (uint32_t i = 0; i < l->count; i++) {
        bytes += out_size(p->plan, i);
        given[i] = (void *)(uintptr_t)p->replay->contents->inputs[i].data;
    }
    bool fits = bytes <= replay_sandbox_memory() && !kernel_merge_open(&p->merge, l, &p->bundle.signature, given);
    for (uint32_t i = 0; i < l->count && fits; i++) {
        if (out_size(p->plan, i)) p->outs[i] = kernel_memory_map(out_size(p->plan, i), false);
        fits = p->outs[i] || !out_size(p->plan, i);
    }
    if (fits) return CORE_ERR_OK;
    return fail(p, CORE_ERR_NO_MEMORY, "its results take %s, too much for this machine's memory; name a single part",
                text_bytes(text, (double)bytes));
}

// A slot for each core, as far as the memory lasts.
static uint32_t count_slots(const struct replaying *p)
{
    cpu_set_t cpus;
    const uint64_t cores = sched_getaffinity(0, sizeof cpus, &cpus) ? 1 : (uint64_t)CPU_COUNT(&cpus);
    uint64_t each = LAUNCHER_BYTES + launcher_part_size(p->plan, launcher_blocks_most(p->plan)) +
                    3 * kernel_changes_most(&p->plan->launch);
    for (uint32_t i = 0; i < p->plan->launch.count; i++) each += p->replay->contents->inputs[i].size;
    return (uint32_t)MAX(1, MIN(MIN(cores, REPLAY_SLOTS_MAX), replay_sandbox_memory() / each));
}

// ---- one part ----

// Makes the part's object as a worker does (node/task/kernel/kernel_task.h), and keeps its `out` for a whole replay.
static enum core_err hash_object(struct replaying *p, uint32_t part, const struct launcher_record *record,
                                 struct core_hash *root)
{
    const struct kernel_launch *l = &p->plan->launch;
    const uint32_t first = launcher_first_block(p->plan, part), blocks = launcher_blocks(p->plan, part);
    const size_t room = launcher_part_size(p->plan, blocks) + record->changes.size + 1;
    struct writer w = writer_over(malloc(room), room);
    if (!w.data) return CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < l->count; i++) {
        if (l->arguments[i].kind != KERNEL_OUT) continue;
        const uint64_t size = kernel_out_finish(l, i, first, blocks, record->buffers[i]);
        write_bytes(&w, record->buffers[i], size);
        if (p->outs[i]) memcpy(p->outs[i] + first * kernel_buffer_size(l, i, 1), record->buffers[i], size);
    }
    if (kernel_launch_has_arrays(l)) {
        write_bytes(&w, record->changes.data, record->changes.size);
        write_u8(&w, 0);
    }
    check(!w.overflowed);
    const enum core_err err = record_object_root((struct slice){w.data, w.size}, root);
    free(w.data);
    return err;
}

static enum core_err add_to_results(struct replaying *p, uint32_t part, struct slice value, struct slice changes)
{
    char why[KERNEL_WHY_SIZE];
    enum core_err err = aggregate_add(&p->totals, value);
    if (err || !kernel_launch_has_arrays(&p->plan->launch)) return err;
    err =
        kernel_merge_add(&p->merge, changes, launcher_first_block(p->plan, part), launcher_blocks(p->plan, part), why);
    return err ? fail(p, CORE_ERR_VERIFY_FAILED, "its parts have no result together: %s", why) : CORE_ERR_OK;
}

static enum core_err compare_part(struct replaying *p, uint32_t part, const struct launcher_record *record)
{
    struct kernel_replay *r = p->replay;
    const bool has_object = launcher_has_out(p->plan);
    struct core_hash object;
    struct slice value;
    enum core_err err = has_object ? hash_object(p, part, record, &object) : CORE_ERR_OK;
    if (!err) err = kernel_value_write(p->plan, record->buffers, part, has_object ? &object : NULL, &value);
    if (err) return err;
    r->computed = hash_bytes(value.data, value.size);
    r->wrong_part = part;
    r->has_wrong_part = !hash_equal(&r->computed, &r->contents->log.parts[part].value);
    if (r->has_wrong_part)
        err = CORE_ERR_VERIFY_FAILED;
    else if (r->is_whole)
        err = add_to_results(p, part, value, record->changes);
    free((void *)(uintptr_t)value.data);
    p->compared += !err;
    return err;
}

// ---- slots ----

// Gives a free slot its next call, unless no part is left.
static enum core_err fill_slot(struct replaying *p, uint32_t slot)
{
    struct range *range = &p->slots[slot];
    uint8_t call[LAUNCHER_CALL_SIZE];
    const uint64_t part_bytes = LAUNCHER_RECORD_HEAD + 8 * KERNEL_PARAMETERS_MAX +
                                launcher_part_size(p->plan, launcher_blocks_most(p->plan)) +
                                launcher_changes_most(&p->plan->launch);
    if (range->next == range->end) {
        const uint32_t left = p->replay->first + p->replay->count - p->next;
        const uint32_t share = left / (2 * p->slot_count) + (left > 0);
        range->next = p->next;
        range->end = p->next += (uint32_t)MIN(share, 1 + BATCH_BYTES / part_bytes);
    }
    if (range->next == range->end) return CORE_ERR_OK;
    const struct sandbox_limits limits = {.memory_bytes = replay_sandbox_memory() / p->slot_count,
                                          .disk_bytes = 2 * (BATCH_BYTES + part_bytes),
                                          .seconds = (uint32_t)MIN(p->replay->seconds, TASK_SECONDS_MAX) +
                                                     LAUNCHER_BATCH_MS / 1000};
    const enum core_err err = replay_sandbox_launch(
        &p->sandbox, slot, &p->plan->launch,
        launcher_call_write(p->plan, range->next, range->end - range->next, 0, call), limits, &range->answers);
    p->running += !err;
    return err;
}

// Compares the parts that the launcher has answered. `*refusal`: its note, or "".
static enum core_err take_answer(struct replaying *p, struct range *range, char refusal[LAUNCHER_WHY_SIZE])
{
    struct writer answer = {0};
    struct launcher_record record;
    enum warm_frame_kind kind = WARM_PIECE;
    enum core_err err = CORE_ERR_OK;
    for (size_t before = 0; kind == WARM_PIECE && !(err = warm_frame_read(range->answers, &answer, &kind));) {
        if (kind == WARM_NOTE && answer.size > before) {
            snprintf(refusal, LAUNCHER_WHY_SIZE, "%.*s", (int)(answer.size - before), (char *)answer.data + before);
            answer.size = before;
        }
        before = answer.size;
    }
    if (err != CORE_ERR_NO_MEMORY) err = CORE_ERR_OK;  // a fault cuts the answer short
    for (size_t at = 0; !err && range->next < range->end; range->next++) {
        if (launcher_record_read(p->plan, range->next, &answer, &at, &record)) break;
        err = compare_part(p, range->next, &record);
    }
    free(answer.data);
    return err;
}

static bool is_fault_status(uint32_t code)
{
    return code == KERNEL_FAULT_FOREIGN || code == KERNEL_FAULT_BEFORE || code == KERNEL_FAULT_TRAP ||
           code == KERNEL_FAULT_OTHER;
}

// Only a fault is a verdict. A signal from outside, such as Linux's for a lack of memory, is none.
static enum core_err explain_end(struct replaying *p, uint32_t slot, const struct sandbox_end *end, const char *refusal)
{
    const uint32_t part = p->slots[slot].next;
    char words[LAUNCHER_WORDS_SIZE];
    if (end->how == SANDBOX_LATE)
        return fail(p, CORE_ERR_TIMED_OUT, "part %u timed out; --timeout sets the limit", part);
    if (end->how == SANDBOX_MEMORY) return fail(p, CORE_ERR_NO_MEMORY, "part %u needs more memory than there is", part);
    if (*refusal) return fail(p, CORE_ERR_FAILED, "part %u can't be replayed: the launcher %s", part, refusal);
    replay_sandbox_last_words(&p->sandbox, slot, words);
    const bool is_fault = end->how == SANDBOX_ENDED && is_fault_status(end->code);
    if (is_fault)
        return fail(p, CORE_ERR_VERIFY_FAILED, "part %u has a signed result, but its source faults: %s", part, words);
    return fail(p, CORE_ERR_FAILED, "part %u can't be replayed: the launcher ended with status %u: %s", part, end->code,
                words);
}

static enum core_err finish_slot(struct replaying *p, uint32_t slot, const struct sandbox_end *end)
{
    struct range *range = &p->slots[slot];
    const uint32_t before = range->next;
    char refusal[LAUNCHER_WHY_SIZE] = "";
    const enum core_err err = take_answer(p, range, refusal);
    close(range->answers);
    range->answers = -1;
    p->running--;
    if (err) return err;
    // After any progress the rest gets a call of its own, so that a limit or a fault is that of its first part.
    return range->next > before ? CORE_ERR_OK : explain_end(p, slot, end, refusal);
}

static enum core_err run_parts(struct replaying *p)
{
    enum core_err err = CORE_ERR_OK;
    const bool shows_progress = p->call->out.progress && !p->call->out.quiet;
    for (uint32_t slot = 0; slot < p->slot_count && !err; slot++) err = fill_slot(p, slot);
    while (p->running && !err) {
        struct sandbox_end end;
        uint32_t slot;
        if (shows_progress) fprintf(stderr, "\r%u of %u parts", p->compared, p->replay->count);
        err = replay_sandbox_wait(&p->sandbox, &slot, &end);
        if (!err) err = finish_slot(p, slot, &end);
        if (!err) err = fill_slot(p, slot);
    }
    if (shows_progress) fputs("\r\033[K", stderr);
    check(err || p->compared == p->replay->count);
    return err;
}

// ---- all parts ----

static enum core_err write_totals(struct replaying *p, const struct kernel_results *results)
{
    size_t size;
    FILE *to = open_memstream(&p->replay->totals, &size);
    if (to) kernel_results_text(to, results, &p->plan->launch, SHOWN_VALUES, "\n");
    return !to || fclose(to) ? CORE_ERR_NO_MEMORY : CORE_ERR_OK;
}

static enum core_err compare_results(struct replaying *p)
{
    const struct kernel_launch *l = &p->plan->launch;
    struct kernel_results results = {0};
    struct slice total = {0}, totals = {0};
    enum core_err err = aggregate_take(&p->totals, &total);
    if (!err) err = kernel_total_split(p->plan, total, &totals, NULL);
    if (!err) err = kernel_results_read(&results, l, totals);
    if (!err) err = write_totals(p, &results);
    for (uint32_t i = 0; i < l->count && !err; i++) {
        if (kernel_is_array(&l->arguments[i])) results.of[i].out = kernel_merge_finish(&p->merge, i);
        if (p->outs[i])
            results.of[i].out =
                (struct slice){p->outs[i], kernel_out_finish(l, i, 0, kernel_launch_blocks(l), p->outs[i])};
    }
    if (!err) p->replay->results = kernel_results_hash(&results, l);
    kernel_results_free(&results);
    free((void *)(uintptr_t)total.data);
    free((void *)(uintptr_t)totals.data);
    if (err || hash_equal(&p->replay->results, &p->replay->contents->log.results)) return err;
    return fail(p, CORE_ERR_VERIFY_FAILED, "all parts are right, but their results have another hash than it claims");
}

static void close_replaying(struct replaying *p)
{
    replay_sandbox_close(&p->sandbox);
    for (uint32_t slot = 0; slot < REPLAY_SLOTS_MAX; slot++)
        if (p->slots[slot].answers >= 0) close(p->slots[slot].answers);
    for (uint32_t i = 0; i < p->plan->launch.count; i++)
        if (p->outs[i]) kernel_memory_unmap(p->outs[i], out_size(p->plan, i));
    kernel_merge_close(&p->merge);
    aggregate_clear(&p->totals);
    free((void *)(uintptr_t)p->code.data);
    free(p);
}

enum core_err kernel_replay_run(const struct call *call, struct kernel_replay *r)
{
    struct replaying *p = calloc(1, sizeof *p);
    if (!p) return CORE_ERR_NO_MEMORY;
    p->call = call;
    p->replay = r;
    p->plan = &r->contents->log.task.plan;
    p->next = r->first;
    p->slot_count = count_slots(p);
    for (uint32_t slot = 0; slot < REPLAY_SLOTS_MAX; slot++) p->slots[slot].answers = -1;
    aggregate_open(&p->totals, 0);
    client_catch_interrupts();
    enum core_err err = replay_sandbox_open(&p->sandbox, call);
    if (!err) output_note(&call->out, "The signatures are right. Compiling the source and running it in the sandbox.");
    if (!err) err = compile(p);
    if (!err && r->is_whole) err = open_results(p);
    if (!err) err = run_parts(p);
    if (!err && r->is_whole) err = compare_results(p);
    if (err && !r->why[0]) memcpy(r->why, p->sandbox.why, sizeof r->why);
    close_replaying(p);
    return err;
}
