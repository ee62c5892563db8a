#include "tools/kernel/run.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "client/compile_note.h"
#include "core/check.h"
#include "core/file.h"
#include "core/text.h"
#include "hip/user/compiler/background.h"
#include "hip/user/compiler/queued.h"
#include "hip/user/cpu/cpu_image.h"
#include "hip/user/formats/formats.h"
#include "tools/cli/client.h"
#include "tools/cli/input.h"
#include "tools/cli/output_path.h"
#include "tools/cli/verbs.h"
#include "tools/kernel/launchers.h"
#include "tools/task/input_watch.h"

enum { SHOWN_VALUES = 100, PROGRESS_WIDTH = 76, LOG_EVERY_S = 5, HEAD_MAX = 1 << 16 };

double kernel_run_clock(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + 1e-9 * (double)now.tv_nsec;
}

static int fail_run(const struct call *call, enum core_err err, const char *why)
{
    output_error(&call->out, core_error_name(err), "%s", why ? why : core_error_text(err));
    return core_error_exit(err);
}

// ---- opening ----

// Reads a whole file between guards (kernel_memory_map).
static int read_whole(const struct call *call, const char *path, struct slice *bytes)
{
    struct stat facts = {0};
    const int fd = input_open(path);
    enum core_err err = fd < 0 || fstat(fd, &facts) ? core_error_from_errno(errno) : CORE_ERR_OK;
    const char *why = err ? strerror(errno) : S_ISREG(facts.st_mode) ? NULL : "it is no regular file";
    uint8_t *memory = why ? NULL : kernel_memory_map((uint64_t)facts.st_size, false);
    if (!err)
        err = why ? CORE_ERR_USAGE : memory ? file_read_at(fd, memory, (size_t)facts.st_size, 0) : CORE_ERR_NO_MEMORY;
    if (fd >= 0) close(fd);
    *bytes = (struct slice){memory, (size_t)facts.st_size};
    if (!err) return 0;
    output_error(&call->out, core_error_name(err), "can't read '%s': %s", path, why ? why : core_error_text(err));
    return core_error_exit(err);
}

static void unmap_whole(struct slice bytes)
{
    kernel_memory_unmap((void *)(uintptr_t)bytes.data, bytes.size);
}

int kernel_run_compile(struct call *call, struct kernel_run *run, uint32_t targets)
{
    struct kernel_request *r = &run->request;
    free((void *)(uintptr_t)r->bundle.data);
    r->targets = targets;
    // The command of a library is quiet, and has a terminal only for this note. Its file is a temporary one.
    const bool is_attached = args_has(&call->args, "attached");
    struct compile_note note = {0};
    if (!call->out.quiet || is_attached) compile_note_begin(&note, r->name, is_attached ? NULL : r->file);
    const double began = kernel_run_clock();
    enum core_err err = run->is_queued ? kernel_compile_for_queue(r) : kernel_compile(r);
    run->compile_seconds += kernel_run_clock() - began;
    compile_note_end(&note);
    if (!err) err = kernel_bundle_read(&run->bundle, r->bundle);
    if (!err && r->lacking[0]) output_note(&call->out, "%s", r->lacking);
    if (!err) return 0;
    text_mend(r->log);
    output_safe(r->log);
    if (call->out.json || !strchr(r->log, '\n')) return fail_run(call, err, r->log[0] ? r->log : NULL);
    fprintf(stderr, "%s\n", r->log);  // unwrapped, since its marks point into the lines above them
    output_error(&call->out, core_error_name(err), "%s doesn't compile", r->file);
    return core_error_exit(err);
}

// `blocks`: of a grid that isn't given; 0: it must be.
static int read_grid(const struct call *call, struct kernel_request *r, uint32_t blocks, struct kernel_grid *g)
{
    const struct args *args = &call->args;
    const char *shared = args_text(args, "shared", "0");
    char why[KERNEL_WHY_SIZE];
    uint64_t bytes;
    if (kernel_grid_read(g, args_text(args, "over", NULL), args_text(args, "grid", NULL),
                         args_text(args, "block", NULL), why))
        return fail_run(call, CORE_ERR_USAGE, why);
    if (!kernel_whole_read(shared, &bytes) || bytes > KERNEL_SHARED_MAX)
        return fail_run(call, CORE_ERR_USAGE,
                        "--shared takes the bytes of `extern __shared__` in a block, up to 98304");
    r->block_x = g->block[0];
    r->block_y = g->block[1];
    r->block_z = g->block[2];
    r->rows = g->axes[0];
    r->shared = (uint32_t)bytes;
    if (!g->over) g->over = (uint64_t)blocks * g->block[0] * g->block[1] * g->block[2];
    return g->over ? 0 : fail_run(call, CORE_ERR_USAGE, "--over takes the number of threads, such as 1e9 or 1920x1080");
}

static int load_list(const struct call *call, struct kernel_run *run, uint32_t argument, const char *list)
{
    run->buffers[argument] = kernel_memory_map(run->launch.arguments[argument].value, false);
    if (!run->buffers[argument]) return fail_run(call, CORE_ERR_NO_MEMORY, NULL);
    check(kernel_list_read(&run->bundle.signature, argument, list, run->buffers[argument]));
    return 0;
}

static int load_input(const struct call *call, struct kernel_run *run, uint32_t argument, const char *path)
{
    struct kernel_argument *a = &run->launch.arguments[argument];
    const uint32_t alignment = run->request.usage.alignments[argument];
    struct slice file, data = {0};
    char why[KERNEL_WHY_SIZE], description[KERNEL_DESCRIPTION_SIZE];
    if (run->steps.split >> argument & 1) return kernel_run_map_rows(call, run, argument, path);
    int status = read_whole(call, path, &file);
    if (!status &&
        kernel_argument_take(&run->launch, &run->bundle.signature, argument, path, alignment, file, &data, why))
        status = fail_run(call, CORE_ERR_USAGE, why);
    if (!status && *why) kernel_run_warn(call, run, "%s", why);
    run->steps.bytes[argument] = data.size;
    if (!status && a->as_records &&
        kernel_format_description((struct slice){file.data, file.size - data.size}, description))
        run->descriptions[argument] = strdup(description);
    if (!status && a->value == file.size && data.size == file.size) {
        run->buffers[argument] = (void *)(uintptr_t)file.data;
        return 0;
    }
    if (!status) run->buffers[argument] = kernel_memory_map(a->value, false);
    if (run->buffers[argument]) memcpy(run->buffers[argument], data.data, data.size);
    unmap_whole(file);
    return status || run->buffers[argument] ? status : fail_run(call, CORE_ERR_NO_MEMORY, NULL);
}

static void unmap_outs(struct kernel_run *run)
{
    kernel_merge_close(&run->merge);
    for (uint32_t i = 0; i < run->launch.count; i++) {
        if (run->launch.arguments[i].kind != KERNEL_OUT) continue;
        kernel_memory_unmap(run->buffers[i], kernel_buffer_size(&run->launch, i, run->room));
        run->buffers[i] = NULL;
    }
}

int kernel_run_map_outs(const struct call *call, struct kernel_run *run, uint32_t room)
{
    const struct kernel_launch *l = &run->launch;
    char why[KERNEL_WHY_SIZE], text[TEXT_SIZE];
    unmap_outs(run);
    run->room = room;
    for (uint32_t i = 0; i < l->count; i++) {
        const uint64_t size = kernel_buffer_size(l, i, room);
        if (l->arguments[i].kind != KERNEL_OUT || (run->buffers[i] = kernel_memory_map(size, true))) continue;
        snprintf(why, sizeof why, "out of memory: %s takes %s", l->arguments[i].name, text_bytes(text, (double)size));
        return fail_run(call, CORE_ERR_NO_MEMORY, why);
    }
    if (!kernel_merge_open(&run->merge, l, &run->bundle.signature, run->buffers)) return 0;
    snprintf(why, sizeof why, "out of memory: the arrays take %s", text_bytes(text, (double)kernel_changes_most(l)));
    return fail_run(call, CORE_ERR_NO_MEMORY, why);
}

int kernel_run_scatter_outs(const struct call *call, struct kernel_run *run)
{
    char why[KERNEL_WHY_SIZE];
    unmap_outs(run);
    for (struct kernel_argument *a = run->launch.arguments; a < run->launch.arguments + run->launch.count; a++)
        if (a->kind == KERNEL_OUT && a->type != KERNEL_OTHER) a->kind = KERNEL_SCATTERED;
    if (kernel_launch_check(&run->launch, why)) return fail_run(call, CORE_ERR_USAGE, why);
    return kernel_run_map_outs(call, run, run->room);
}

int kernel_run_read_source(struct call *call, struct kernel_run *run, uint32_t blocks, struct kernel_grid *grid)
{
    kernel_run_name_source(call, &run->request);
    const int status = read_grid(call, &run->request, blocks, grid);
    return status ? status : read_whole(call, run->request.file, &run->request.source);
}

int kernel_run_name_arguments(const struct call *call, struct kernel_run *run)
{
    size_t size;
    FILE *to = open_memstream(&run->given, &size);
    if (!to) return fail_run(call, CORE_ERR_NO_MEMORY, NULL);
    for (size_t k = 1; k < call->args.word_count; k++)
        fprintf(to, "%.*s ", (int)strcspn(call->args.words[k], "="), call->args.words[k]);
    if (fclose(to)) return fail_run(call, CORE_ERR_NO_MEMORY, NULL);
    run->request.given = run->given;
    return 0;
}

// The whole program would overwrite their first values.
static int refuse_unset_constants(const struct call *call, const struct kernel_run *run)
{
    const char *name = run->request.unset;
    char why[KERNEL_WHY_SIZE];
    if (!*name) return 0;
    snprintf(why, sizeof why,
             "missing argument %.*s: the file's host code copies to that __constant__, but doesn't run here",
             (int)strcspn(name, " "), name);
    return fail_run(call, CORE_ERR_USAGE, why);
}

int kernel_run_open(struct call *call, struct kernel_run *run, uint32_t blocks)
{
    const struct args *args = &call->args;
    struct kernel_launch *l = &run->launch;
    const char *files[KERNEL_PARAMETERS_MAX], *words[ARGS_WORDS_MAX];
    char why[KERNEL_WHY_SIZE];
    struct kernel_grid grid;
    // A check must try the final code, and a record names it.
    *run = (struct kernel_run){.request.takes_interim = !blocks && !args_has(&call->args, "record")};
    int status = kernel_run_read_source(call, run, blocks, &grid);
    if (!status) status = kernel_run_name_arguments(call, run);
    if (!status) status = kernel_run_compile(call, run, 0);
    if (!status) status = refuse_unset_constants(call, run);
    if (status) return status;
    if (run->request.missing[0])
        kernel_run_warn(call, run, "ignored, since not found: %s; -I names a folder of headers", run->request.missing);
    kernel_run_plain_words(call, run, words);
    if (kernel_launch_bind_grid(l, &run->bundle.signature, &grid, words, args->word_count - 1, files, why))
        return fail_run(call, CORE_ERR_USAGE, why);
    run->blocks = blocks && blocks < kernel_launch_blocks(l) ? blocks : kernel_launch_blocks(l);
    for (uint32_t i = 0; i < l->count && !status; i++)
        if (files[i]) status = (l->arguments[i].listed ? load_list : load_input)(call, run, i, files[i]);
    if (!status && kernel_launch_settle(l, &run->request.usage, why)) status = fail_run(call, CORE_ERR_USAGE, why);
    if (!status) status = kernel_run_settle_rows(call, run);
    if (!status && !run->steps.kept) status = kernel_run_map_outs(call, run, run->blocks);
    if (!status) status = kernel_run_examine(call, run);
    return status || blocks ? status : kernel_run_try_shared(call, run);
}

void kernel_run_close(struct kernel_run *run)
{
    kernel_run_close_rows(run);
    kernel_merge_close(&run->merge);
    for (uint32_t i = 0; i < run->launch.count; i++) {
        if (run->buffers[i]) kernel_memory_unmap(run->buffers[i], kernel_buffer_size(&run->launch, i, run->room));
        free(run->descriptions[i]);
    }
    unmap_whole(run->request.source);
    free((void *)(uintptr_t)run->request.bundle.data);
    free((void *)(uintptr_t)run->totals.data);
    free(run->given);
    json_decref(run->devices);
    json_decref(run->more);
    json_decref(run->warnings);
}

// ---- progress and results ----

int kernel_run_failed(const struct call *call, const struct kernel_run *run, uint32_t first, uint32_t count,
                      const char *why)
{
    const enum core_err err = why ? CORE_ERR_FAILED : CORE_ERR_TIMED_OUT;
    char blocks[48];
    if (count > 1)
        snprintf(blocks, sizeof blocks, "blocks %u to %u", first, first + count - 1);
    else
        snprintf(blocks, sizeof blocks, "block %u", first);
    if (call->out.progress) fputs("\r\033[K", stderr);
    output_error(&call->out, core_error_name(err), "kernel %s failed in %s: %s", run->bundle.signature.name, blocks,
                 why ? why : "it timed out; --timeout sets the limit");
    return core_error_exit(err);
}

int kernel_run_raced(const struct call *call, const struct kernel_run *run, const char *why)
{
    if (call->out.progress) fputs("\r\033[K", stderr);
    output_error(&call->out, core_error_name(CORE_ERR_VERIFY_FAILED), "kernel %s has %s", run->bundle.signature.name,
                 why);
    return core_error_exit(CORE_ERR_VERIFY_FAILED);
}

int kernel_run_merge(const struct call *call, struct kernel_run *run, struct slice changes, uint32_t first,
                     uint32_t count)
{
    char why[KERNEL_WHY_SIZE];
    const enum core_err err = kernel_merge_add(&run->merge, changes, first, count, why);
    return !err ? 0 : err == CORE_ERR_VERIFY_FAILED ? kernel_run_raced(call, run, why) : fail_run(call, err, why);
}

void kernel_run_add_device(struct kernel_run *run, const char *peer, const char *device, uint64_t blocks,
                           double seconds)
{
    const double threads = (double)blocks * kernel_launch_threads(&run->launch);
    if (!run->devices) run->devices = json_array();
    json_array_append_new(run->devices, json_pack("{s:o,s:o,s:I,s:f,s:f,s:f}", "peer", output_text(peer), "device",
                                                  output_text(device), "blocks", (json_int_t)blocks, "share",
                                                  (double)blocks / run->blocks, "seconds", seconds,
                                                  "threads_per_second", seconds > 0 ? threads / seconds : 0));
}

// A terminal has one line that changes, and a log a line every few seconds.
void kernel_run_progress(const struct call *call, const struct kernel_run *run, uint64_t blocks, struct slice totals)
{
    static double logged;
    const double now = kernel_run_clock();
    char line[PROGRESS_WIDTH + 1] = "";
    struct kernel_results results;
    if (!logged) logged = now;
    if (call->out.quiet || (!call->out.progress && now - logged < LOG_EVERY_S)) return;
    logged = now;
    FILE *to = fmemopen(line, sizeof line - 1, "w");
    if (!to) return;
    fprintf(to, "%3.0f%%  ", 100.0 * (double)blocks / run->blocks);
    if (!kernel_results_read(&results, &run->launch, totals)) kernel_results_text(to, &results, &run->launch, 3, ", ");
    kernel_results_free(&results);
    fclose(to);
    fprintf(stderr, call->out.progress ? "\r\033[K%s\r" : "%s\n", line);
}

int kernel_run_results(struct call *call, struct kernel_run *run, struct kernel_results *results)
{
    const enum core_err err = kernel_results_read(results, &run->launch, run->totals);
    if (err) return fail_run(call, err, err == CORE_ERR_MALFORMED ? "the totals aren't those of this kernel" : NULL);
    const uint32_t blocks = run->undivided[0] ? run->room : run->blocks;
    for (uint32_t i = 0; i < run->launch.count; i++)
        if (kernel_is_array(&run->launch.arguments[i]))
            results->of[i].out = kernel_merge_finish(&run->merge, i);
        else if (run->launch.arguments[i].kind == KERNEL_OUT)
            results->of[i].out =
                (struct slice){run->buffers[i], kernel_out_finish(&run->launch, i, 0, blocks, run->buffers[i])};
    return 0;
}

// The files of `out` arguments, by argument.
struct out_files {
    char paths[KERNEL_PARAMETERS_MAX][HOME_PATH_SIZE];
};

static bool is_earlier_out(const char *path)
{
    static uint8_t head[HEAD_MAX];
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    const ssize_t size = fd >= 0 ? pread(fd, head, sizeof head, 0) : 0;
    if (fd >= 0) close(fd);
    return size > 0 && kernel_out_is_head((struct slice){head, (size_t)size});
}

// Before the run, so that none is lost for want of a place.
static int choose_out_files(const struct call *call, const struct kernel_run *run, struct out_files *files)
{
    const struct kernel_launch *l = &run->launch;
    const char *folder = args_text(&call->args, "output", NULL);
    for (uint32_t i = 0; i < l->count; i++) {
        if (!kernel_is_saved(&l->arguments[i]) || (int)i == kernel_printed_parameter(&run->bundle.signature)) continue;
        const int size = snprintf(files->paths[i], HOME_PATH_SIZE, "%s%s%s.npy", folder ? folder : "",
                                  folder ? "/" : "", l->arguments[i].name);
        if (size >= HOME_PATH_SIZE) errno = ENAMETOOLONG;
        if (size >= HOME_PATH_SIZE || (folder && mkdir(folder, 0777) && errno != EEXIST) ||
            access(folder ? folder : ".", W_OK | X_OK)) {
            output_error(&call->out, "IO", "can't write to the folder '%s': %s", folder ? folder : ".",
                         strerror(errno));
            return core_error_exit(CORE_ERR_IO);
        }
        if (!output_path_is_free(call, files->paths[i]) && !is_earlier_out(files->paths[i]))
            return output_path_refuse(call, files->paths[i], ", and is no result of a kernel");
    }
    return 0;
}

static int save_out(const struct call *call, const struct kernel_run *run, uint32_t argument,
                    const struct kernel_result *result)
{
    struct slice head;
    if (kernel_out_head(&run->launch, &run->bundle.signature, argument, run->descriptions[argument], &head))
        return fail_run(call, CORE_ERR_NO_MEMORY, NULL);
    const int fd = open(result->file, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);
    enum core_err err = fd < 0 ? CORE_ERR_IO : file_write(fd, head);
    free((void *)(uintptr_t)head.data);
    if (!err) err = file_write(fd, result->out);
    if (fd >= 0 && close(fd) && !err) err = CORE_ERR_IO;
    if (err) output_error(&call->out, core_error_name(err), "can't write '%s': %s", result->file, strerror(errno));
    return core_error_exit(err);
}

// What the kernel has printed; for --json it becomes a field.
static int print_output(const struct call *call, struct kernel_run *run, const struct kernel_results *results)
{
    const int argument = kernel_printed_parameter(&run->bundle.signature);
    if (argument < 0) return 0;
    const uint64_t *words = (const void *)results->of[argument].out.data;
    const size_t count = words[0] < KERNEL_PRINTED_WORDS ? words[0] : KERNEL_PRINTED_WORDS - 1;
    char *text = NULL;
    size_t size;
    FILE *to = open_memstream(&text, &size);
    const bool failed = !to || kernel_printed_write(to, words + 1, count);
    if ((to && fclose(to)) || failed) return free(text), fail_run(call, CORE_ERR_NO_MEMORY, NULL);
    if (count < words[0]) kernel_run_warn(call, run, KERNEL_PRINTED_LOST);
    if (!call->out.json) printf("%s%s", text, size && text[size - 1] != '\n' ? "\n" : "");
    text_mend(text);
    if (!run->more) run->more = json_object();
    json_object_set_new(run->more, "printed", json_string(text));
    free(text);
    return 0;
}

static void print_devices(const struct call *call, const struct kernel_run *run)
{
    static const struct table_column columns[] = {
        {"PEER", false, 24}, {"DEVICE", false, 32}, {"SHARE", true, 0}, {"THREADS/S", true, 0}};
    struct table table;
    char text[TEXT_SIZE];
    table_open(&table, columns, sizeof columns / sizeof *columns);
    for (size_t i = 0; i < json_array_size(run->devices); i++) {
        const json_t *device = json_array_get(run->devices, i);
        table_add(&table, TINT_NONE, "%s", field_text(device, "peer", "here"));
        table_add(&table, TINT_NONE, "%s", field_text(device, "device", ""));
        table_add(&table, TINT_NONE, "%.0f%%", 100 * field_number(device, "share", 0));
        table_add(&table, TINT_NONE, "%s", text_count(text, field_number(device, "threads_per_second", 0)));
    }
    table_print(&table, &call->out);
}

static void print_results(const struct call *call, const struct kernel_run *run, const struct kernel_results *results,
                          double seconds)
{
    const struct core_hash hash = kernel_results_hash(results, &run->launch);
    char hex[2 * CORE_HASH_SIZE + 1], text[TEXT_SIZE];
    hex_encode(hex, hash.bytes, sizeof hash.bytes);
    if (!call->out.json) {
        kernel_results_text(stdout, results, &run->launch, SHOWN_VALUES, "\n");
        printf("\nhash %s\n", hex);
        if (call->out.quiet) return;
        printf("\n%s threads in %s\n", text_count(text, (double)run->launch.over), text_seconds(hex, seconds));
        print_devices(call, run);
        return;
    }
    json_t *object = json_pack("{s:i,s:s,s:I,s:s,s:f,s:O?}", "schema", 1, "kernel", run->bundle.signature.name, "over",
                               (json_int_t)run->launch.over, "hash", hex, "seconds", seconds, "devices", run->devices);
    if (args_has(&call->args, "attached"))
        json_object_set_new(object, "compile_seconds", json_real(run->compile_seconds));
    if (run->warnings) json_object_set(object, "warnings", run->warnings);
    if (kernel_record_json(run)) json_object_set(object, "record", kernel_record_json(run));
    if (run->more) json_object_update(object, run->more);
    putchar('{');
    json_dumpf(object, stdout, JSON_COMPACT | JSON_EMBED | JSON_REAL_PRECISION(6));
    json_decref(object);
    fputs(",\"results\":", stdout);  // by hand: jansson has no unsigned numbers of 64 bits
    kernel_results_json(stdout, results, &run->launch);
    puts("}");
}

int kernel_run_on_own_cores(struct call *call, struct kernel_run *run)
{
    const int status = kernel_run_compile(call, run, UINT32_C(1) << (31 - __builtin_clz(kernel_cpu_targets())));
    cpu_set_t cores;
    if (status) return status;
    kernel_background_begin(&run->request, getpid());
    const struct kernel_here how = {.image = &run->bundle.images[0],
                                    .cores =
                                        sched_getaffinity(0, sizeof cores, &cores) ? 1 : (uint32_t)CPU_COUNT(&cores),
                                    .timeout_s = args_seconds(&call->args, "timeout", 0)};
    if (run->request.scalar[0]) output_note(&call->out, "not vectorised: %s", run->request.scalar);
    if (run->undivided[0])
        output_note(&call->out, "%s runs on one core: %s.", run->bundle.signature.name, run->undivided);
    return kernel_run_here(call, run, &how);
}

static int run_anywhere(struct call *call, struct kernel_run *run)
{
    const char *on = args_text(&call->args, "on", "cpu");
    if (run->steps.split) return kernel_run_on_shards(call, run);
    if (!args_has(&call->args, "here")) return kernel_run_on_mesh(call, run);
    if (args_has(&call->args, "attached")) input_watch_begin();
    if (strcmp(on, "cpu") == 0) return kernel_run_on_own_cores(call, run);
    return kernel_run_on_own_gpus(call, run, strcmp(on, "gpu") != 0);
}

// These compare the results of different devices.
static int refuse_native_checks(const struct call *call, const struct kernel_run *run)
{
    const char *flag = args_has(&call->args, "record") ? "record" : NULL;
    if (args_number(&call->args, "audits", 0)) flag = "audits";
    if (args_number(&call->args, "replicas", 1) > 1) flag = "replicas";
    char why[KERNEL_WHY_SIZE];
    if (!flag || !kernel_request_native(&run->request)) return 0;
    snprintf(why, sizeof why, "--%s needs fixed bits, and a native kernel's depend on the device: leave one out", flag);
    return fail_run(call, CORE_ERR_USAGE, why);
}

int command_kernel_run(struct call *call)
{
    static struct kernel_run run;
    static struct out_files files;
    struct kernel_results results = {0};
    if (args_has(&call->args, "here") && args_has(&call->args, "replicas"))
        return fail_run(call, CORE_ERR_USAGE, "--replicas is for the mesh; --here runs once, on this machine");
    if (args_has(&call->args, "here") && args_number(&call->args, "audits", 0))
        return fail_run(call, CORE_ERR_USAGE, "--audits is for the mesh; --here runs once, on this machine");
    int status = kernel_run_open(call, &run, 0);
    if (!status) status = refuse_native_checks(call, &run);
    if (!status) status = choose_out_files(call, &run, &files);
    if (!status) status = kernel_record_begin(call, &run);
    const double start = kernel_run_clock();
    if (!status) status = run_anywhere(call, &run);
    const double seconds = kernel_run_clock() - start;
    if (call->out.progress && !call->out.quiet) fputs("\r\033[K", stderr);
    if (!status) status = kernel_run_results(call, &run, &results);
    for (uint32_t i = 0; i < run.launch.count && !status; i++) {
        if (!files.paths[i][0]) continue;
        results.of[i].file = files.paths[i];
        status = save_out(call, &run, i, &results.of[i]);
        text_mend(files.paths[i]);
    }
    if (!status) status = print_output(call, &run, &results);
    if (!status) print_results(call, &run, &results, seconds);
    const int recorded = kernel_record_end(call, &run);
    kernel_results_free(&results);
    kernel_run_close(&run);
    return status ? status : recorded;
}
