// Launches as steps (client/kernel_step.h): `kernel run` with split inputs, and `kernel prepare` for the libraries.
//
//   rows:@FILE    split by rows; thread i has row i
//   head:@FILE    for `prepare`: stands for a collection, of which it has the first shard ..
//   blank:@FILE   .. or only the size
//   offer:@FILE   .. or one blank row of offers
//   keep:TYPE:K   for `prepare`: an `out` that stays
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/kernel_step.h"
#include "core/file.h"
#include "hip/launcher/step.h"
#include "hip/user/compiler/binding.h"
#include "tools/cli/input.h"
#include "tools/cli/verbs.h"
#include "tools/kernel/run.h"
#include "tools/task/input_watch.h"

static int fail(const struct call *call, enum core_err err, const char *why)
{
    output_error(&call->out, core_error_name(err), "%s", why);
    return core_error_exit(err);
}

// ---- words and files ----

static uint32_t bit_of(const struct kernel_signature *s, const char *word)
{
    const size_t size = strcspn(word, "=");
    for (uint32_t i = 0; i < s->count; i++)
        if (strlen(s->parameters[i].name) == size && !memcmp(s->parameters[i].name, word, size))
            return UINT32_C(1) << i;
    return 0;
}

void kernel_run_plain_words(const struct call *call, struct kernel_run *run, const char **words)
{
    const char *sub = call->args.command->sub;
    const bool prepares = strcmp(sub, "prepare") == 0,
               splits = strcmp(sub, "check") != 0 && !args_has(&call->args, "here");
    for (size_t k = 1; k < call->args.word_count; k++) {
        const char *word = words[k - 1] = call->args.words[k], *value = word + strcspn(word, "=");
        const bool has_offers = prepares && !strncmp(value, "=offer:@", 8);
        const bool is_blank = has_offers || (prepares && !strncmp(value, "=blank:@", 8)),
                   keeps = prepares && !strncmp(value, "=keep:", 6);
        const bool has_rows = is_blank || !strncmp(value, prepares ? "=head:@" : "=rows:@", 7);
        const uint32_t bit = has_rows || keeps ? bit_of(&run->bundle.signature, word) : 0;
        char **plain = bit ? &run->steps.words[__builtin_ctz(bit)] : NULL;
        if (!plain || *plain) continue;  // binding refuses it
        if (asprintf(plain, "%.*s=%s%s", (int)(value - word), word, keeps ? "out:" : "", strchr(value, ':') + 1) < 0)
            *plain = NULL;
        if (*plain) words[k - 1] = *plain;
        run->steps.split |= has_rows && splits ? bit : 0;
        run->steps.kept |= keeps ? bit : 0;
        run->steps.is_blank |= is_blank;
        run->steps.has_offers |= has_offers;
    }
}

int kernel_run_map_rows(const struct call *call, struct kernel_run *run, uint32_t argument, const char *path)
{
    const struct kernel_argument *a = &run->launch.arguments[argument];
    char why[KERNEL_WHY_SIZE];
    struct slice *file = &run->steps.files[argument], data;
    struct stat st = {0};
    const int fd = input_open(path);
    const bool is_file = fd >= 0 && !fstat(fd, &st) && S_ISREG(st.st_mode) && st.st_size;
    void *bytes = is_file ? mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0) : MAP_FAILED;
    snprintf(why, sizeof why, "can't read '%.200s': %s", path,
             fd < 0 || is_file ? strerror(errno) : "it is no regular file with rows");
    run->steps.descriptors[argument] = fd;
    if (bytes == MAP_FAILED) return fail(call, fd < 0 ? core_error_from_errno(errno) : CORE_ERR_USAGE, why);
    *file = (struct slice){bytes, (size_t)st.st_size};
    if (kernel_argument_take(&run->launch, &run->bundle.signature, argument, path,
                             run->request.usage.alignments[argument], *file, &data, why))
        return fail(call, CORE_ERR_USAGE, why);
    if (*why) kernel_run_warn(call, run, "%s", why);
    run->buffers[argument] = (void *)(uintptr_t)data.data;
    run->steps.bytes[argument] = data.size;
    if (!run->bundle.signature.parameters[argument].pointer)
        kernel_refuse(why, "%s is no pointer, so it has no rows", a->name);
    else if (!data.size || data.size % run->launch.over)
        kernel_refuse(why, "%s: %zu bytes are no %llu equal rows: launch one thread for each row", a->name, data.size,
                      (unsigned long long)run->launch.over);
    else
        return 0;
    return fail(call, CORE_ERR_USAGE, why);
}

int kernel_run_settle_rows(const struct call *call, struct kernel_run *run)
{
    struct kernel_launch *l = &run->launch;
    char why[KERNEL_WHY_SIZE] = "";
    if (!run->steps.split && !run->steps.kept) return 0;
    for (uint32_t i = 0; i < l->count; i++) {
        struct kernel_argument *a = &l->arguments[i];
        if (a->kind != KERNEL_SCATTERED || !(run->steps.kept >> i & 1)) continue;
        if (a->type == KERNEL_OTHER) kernel_refuse(why, "%s: rows that stay have numbers of one type", a->name);
        a->kind = KERNEL_OUT;  // guards find a block that leaves its own elements
    }
    if (l->axes[0]) kernel_refuse(why, "rows and outputs that stay need a grid of one dimension");
    if (FRAME_BLOCK_ROWS % kernel_launch_threads(l))
        kernel_refuse(why, "rows and outputs that stay need blocks that divide %d threads, not of %u", FRAME_BLOCK_ROWS,
                      kernel_launch_threads(l));
    if (args_number(&call->args, "replicas", 1) > 1) kernel_refuse(why, "a launch over rows has no replicas");
    if (args_number(&call->args, "audits", 0)) kernel_refuse(why, "a launch over rows has no audits");
    if (kernel_printed_parameter(&run->bundle.signature) >= 0) kernel_refuse(why, "a launch over rows has no printf");
    return why[0] ? fail(call, CORE_ERR_USAGE, why) : 0;
}

void kernel_run_close_rows(struct kernel_run *run)
{
    for (uint32_t i = 0; i < KERNEL_PARAMETERS_MAX; i++) {
        free(run->steps.words[i]);
        if (!run->steps.files[i].data) continue;
        munmap((void *)(uintptr_t)run->steps.files[i].data, run->steps.files[i].size);
        close(run->steps.descriptors[i]);
        run->buffers[i] = NULL;
    }
}

// ---- preparing ----

static const char *value_of(const struct call *call, const struct kernel_run *run, uint32_t argument)
{
    for (size_t k = 1; k < call->args.word_count; k++)
        if (bit_of(&run->bundle.signature, call->args.words[k]) >> argument & 1)
            return strchr(call->args.words[k], '=') + 1;
    return NULL;
}

// As client/kernel_step.h has it for an array.
static void write_layout(struct writer *w, const struct kernel_run *run, uint32_t argument)
{
    const struct kernel_argument *a = &run->launch.arguments[argument];
    const struct kernel_record r = kernel_record_of(&run->bundle.signature, argument);
    const uint32_t element = r.size ? r.size : kernel_element_size(a);
    write_u32(w, 1 + element);
    write_u8(w, (uint8_t)kernel_array_granule(a));
    for (uint32_t at = 0; at < element; at++) write_u8(w, 0);
}

static void write_argument(struct writer *w, const struct call *call, const struct kernel_run *run, uint32_t i)
{
    const struct kernel_argument *a = &run->launch.arguments[i];
    const char *text = a->listed ? value_of(call, run, i) : "";
    write_slice(w, (struct slice){(const uint8_t *)a->name, strlen(a->name)});
    write_u8(w, a->kind == KERNEL_NUMBER  ? KERNEL_ROLE_NUMBER
                : a->listed               ? KERNEL_ROLE_LISTED
                : a->kind == KERNEL_INPUT ? KERNEL_ROLE_INPUT
                : a->kind == KERNEL_OUT   ? KERNEL_ROLE_OUT
                : a->kind == KERNEL_INOUT ? KERNEL_ROLE_INOUT
                : kernel_is_array(a)      ? KERNEL_ROLE_ARRAY
                                          : KERNEL_ROLE_TOTAL);
    write_u8(w, a->type >= KERNEL_I8 && a->type <= KERNEL_I64);
    write_u64(w, a->kind == KERNEL_OUT ? a->value * kernel_element_size(a) : a->value);
    write_u64(w, kernel_is_array(a) ? kernel_array_length(&run->launch, i) : run->steps.bytes[i]);
    write_slice(w, (struct slice){(const uint8_t *)text, strlen(text)});
    if (kernel_is_array(a))
        write_layout(w, run, i);
    else
        write_slice(w, (struct slice){run->buffers[i], a->listed ? a->value : 0});
}

// Compiles for the members. The caller frees the bytes, of which there are none for a launch that needs a task.
static int prepare(struct call *call, struct kernel_run *run, struct writer *w)
{
    const struct kernel_launch *l = &run->launch;
    char why[2 * KERNEL_WHY_SIZE];
    *w = (struct writer){0};
    snprintf(why, sizeof why, "kernel %s can't run over shards: %s", run->bundle.signature.name, run->undivided);
    if (run->undivided[0] && (run->steps.split || run->steps.kept)) return fail(call, CORE_ERR_USAGE, why);
    if (run->undivided[0] || !launcher_step_takes(l)) return 0;
    const bool may_be_task = !run->steps.split && !run->steps.kept;
    int status =
        kernel_run_weigh_interim(call, run, may_be_task && strcmp(args_text(&call->args, "on", ""), "gpu") != 0);
    if (!status && run->request.takes_interim) {
        *w = writer_over(malloc(KERNEL_STEP_POSTPONED), KERNEL_STEP_POSTPONED);
        if (!w->data) return fail(call, CORE_ERR_NO_MEMORY, "out of memory");
        write_u8(w, 0);
        return 0;
    }
    if (!status) status = kernel_run_compile_for_steps(call, run);
    if (status) return status;
    uint8_t bound[KERNEL_LAUNCH_BYTES_MAX];
    struct writer launch = writer_over(bound, sizeof bound);
    kernel_launch_write(&launch, l);
    size_t room = run->request.bundle.size + launch.size + 32;
    for (uint32_t i = 0; i < l->count; i++)
        room += KERNEL_NAME_SIZE + 48 + run->bundle.signature.parameters[i].size +
                (l->arguments[i].listed ? l->arguments[i].value + strlen(value_of(call, run, i)) : 0);
    *w = writer_over(malloc(room), room);
    if (!w->data) return fail(call, CORE_ERR_NO_MEMORY, "out of memory");
    write_u64(w, l->over);
    write_u32(w, kernel_launch_blocks(l));
    write_u32(w, kernel_launch_threads(l));
    write_slice(w, run->request.bundle);
    write_slice(w, (struct slice){bound, launch.size});
    write_u8(w, (uint8_t)l->count);
    for (uint32_t i = 0; i < l->count; i++) write_argument(w, call, run, i);
    return 0;
}

int command_kernel_prepare(struct call *call)
{
    static struct kernel_run run;
    struct writer prepared = {0};
    char path[HOME_PATH_SIZE + 16];
    snprintf(path, sizeof path, "%s/prepared", args_text(&call->args, "output", "."));
    int status = kernel_run_open(call, &run, 0);
    if (!status) status = prepare(call, &run, &prepared);
    const int fd = status ? -1 : open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (!status && (fd < 0 || file_write(fd, (struct slice){prepared.data, prepared.size})))
        status = fail(call, CORE_ERR_IO, "can't write the prepared launch to its temporary folder");
    if (fd >= 0) close(fd);
    json_t *answer = status ? NULL
                            : json_pack("{s:i, s:{}, s:O*, s:s, s:f}", "schema", 1, "results", "warnings", run.warnings,
                                        "kernel", run.bundle.signature.name, "compile_seconds", run.compile_seconds);
    if (answer) json_dumpf(answer, stdout, JSON_COMPACT), putchar('\n');
    json_decref(answer);
    free(prepared.data);
    kernel_run_close(&run);
    return status;
}

// ---- `kernel run` ----

static int report(const struct call *call, int err, const struct mycel_kernel_step *step)
{
    static const enum core_err errors[] = {[MYCEL_USAGE] = CORE_ERR_USAGE,
                                           [MYCEL_NO_PEER] = CORE_ERR_NO_DAEMON,
                                           [MYCEL_TIMED_OUT] = CORE_ERR_TIMED_OUT,
                                           [MYCEL_LIMIT] = CORE_ERR_LIMIT,
                                           [MYCEL_NO_MEMORY] = CORE_ERR_NO_MEMORY,
                                           [MYCEL_IO] = CORE_ERR_IO,
                                           [MYCEL_UNSUPPORTED] = CORE_ERR_UNSUPPORTED};
    if (step->advice == KERNEL_STEP_REPORT_RACE) return fail(call, CORE_ERR_VERIFY_FAILED, mycel_explain());
    const bool has_crashed = step->advice == KERNEL_STEP_REPORT_FAULT && err != MYCEL_TIMED_OUT;
    const bool is_known = err <= MYCEL_UNSUPPORTED && errors[err];
    return fail(call, has_crashed ? CORE_ERR_FAILED : is_known ? errors[err] : CORE_ERR_REFUSED, mycel_explain());
}

static int give_arguments(struct mycel *m, const struct call *call, struct kernel_run *run,
                          struct mycel_kernel_step *step)
{
    const struct kernel_launch *l = &run->launch;
    int err = MYCEL_OK;
    for (uint32_t i = 0; i < l->count && !err; i++) {
        const struct kernel_argument *a = &l->arguments[i];
        const uint64_t bytes = run->steps.bytes[i];
        struct mycel_kernel_argument *given = &step->arguments[step->argument_count++];
        *given = (struct mycel_kernel_argument){a->name, value_of(call, run, i), run->buffers[i], bytes, 0};
        if (a->kind == KERNEL_OUT) given->bytes = kernel_buffer_size(l, i, run->room);
        if (kernel_is_array(a))
            *given = (struct mycel_kernel_argument){a->name, a->kind == KERNEL_INOUT ? "inout" : given->value,
                                                    run->merge.arrays[i].bytes, run->merge.arrays[i].length, 0};
        if (a->kind == KERNEL_INPUT && !a->listed) given->value = NULL;
        if (!(run->steps.split >> i & 1)) continue;
        struct mycel_collection *rows = NULL;
        err = mycel_shard_file(m, run->steps.descriptors[i], run->steps.files[i].size - bytes, l->over, bytes / l->over,
                               &rows);
        *given = (struct mycel_kernel_argument){.name = a->name, .value = "collection", .data = rows};
    }
    return err;
}

static int take_total(const struct call *call, struct kernel_run *run, const struct mycel_kernel_step *step)
{
    struct reader r = reader_over(step->total, step->total_bytes);
    const struct slice devices = read_slice(&r, r.size);
    struct writer totals = {0};
    run->devices = json_loadb((const char *)devices.data, devices.size, 0, NULL);
    if (r.failed || !warm_bytes_add(&totals, (struct slice){r.data + r.at, r.size - r.at}))
        return fail(call, CORE_ERR_NO_MEMORY, "out of memory for the totals");
    run->totals = (struct slice){totals.data, totals.size};
    return 0;
}

// Ctrl-C ends this process, and with its connection all that the members hold.
int kernel_run_on_shards(struct call *call, struct kernel_run *run)
{
    const char *on = args_text(&call->args, "on", "all");
    struct mycel_kernel_argument arguments[KERNEL_PARAMETERS_MAX];
    struct mycel *m = NULL;
    struct writer prepared;
    int status = prepare(call, run, &prepared);
    if (status) return status;
    if (run->request.scalar[0] && strcmp(on, "gpu") != 0)
        output_note(&call->out, "not vectorised: %s", run->request.scalar);
    if (args_has(&call->args, "attached")) input_watch_begin();
    struct kernel_shape *shape = NULL;
    struct mycel_kernel_step step = {.cache = &shape,
                                     .key = (char[]){0},
                                     .prepared = prepared.data,
                                     .prepared_bytes = prepared.size,
                                     .arguments = arguments,
                                     .on = !strcmp(on, "cpu")   ? MYCEL_ON_CPUS
                                           : !strcmp(on, "gpu") ? MYCEL_ON_GPUS
                                                                : MYCEL_ON_ALL,
                                     .timeout_s = (uint32_t)args_seconds(&call->args, "timeout", 0),
                                     .is_raw = true};
    int err = mycel_open(&m, call->home);
    if (!err) err = give_arguments(m, call, run, &step);
    if (!err) err = mycel_kernel_step(m, &step);
    status = err ? report(call, err, &step) : take_total(call, run, &step);
    mycel_free(step.total);
    mycel_close(m);
    mycel_shapes_free(NULL, &shape);
    free(prepared.data);
    return status;
}
