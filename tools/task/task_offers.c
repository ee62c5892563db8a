#include "tools/task/task_offers.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/steps.h"
#include "core/check.h"
#include "core/sign.h"
#include "gossip/reduce/aggregate_text.h"
#include "runs/task/task.h"
#include "node/steps/command_order.h"
#include "node/sandbox/pack.h"
#include "tools/task/input_watch.h"
#include "tools/task/task_folder.h"
#include "tools/task/task_take.h"

enum { NAME_SIZE = 128, WHY_SIZE = 256, NAMES_SIZE = 600, NAMED_FILES = 100 };

struct holder {
    uint8_t member[32];
    char name[NAME_SIZE], missing[WHY_SIZE];  // the reason why it doesn't count; "": it does
    uint32_t shard;
    int result;  // a file with a result that waits for its turn; -1: none
    bool has_ended;
    uint32_t status;
};

struct offers_run {
    struct call *call;
    struct command_order order;
    struct task_take take;
    struct task_printer printer;
    struct holder *holders;  // in the order of their shards
    size_t count;
    struct slice sent[COMMAND_SENT_MAX];  // mapped
    int status;                           // of the first result that couldn't be written
};

// ---- the order ----

int task_offers_check_flags(const struct call *call)
{
    static const struct {
        const char *flags[8], *why;
    } refusals[] = {
        {{"each", "files", "list", "lines", "table", "null"}, "the offers are the parts"},
        {{"detach", "resume", "after"}, "nothing is stored, and the run ends with this command"},
        {{"replicas", "audits", "retries", "jobs", "halt"}, "each offer's holder runs the program once"},
        {{"folder", "workdir", "network", "gpu", "gpus", "gpu-memory"},
         "the program sees only the offer and what you send"},
        {{"host", "priority"}, "the holders run it at once; choose them by --holders"},
        {{"stored"}, "files go to the holders alone, by --send"},
        {{"env"}, "the owners' logs show the whole command: begin it with 'env NAME=VALUE'"},
        {{"live"}, "output comes when a program has ended"},
        {{"dry-run"}, "only the holders know their files' names"},
    };
    for (size_t i = 0; i < sizeof refusals / sizeof *refusals; i++)
        for (const char *const *flag = refusals[i].flags; *flag; flag++)
            if (args_has(&call->args, *flag))
                return task_refuse(call, "--%s doesn't go with --data: %s", *flag, refusals[i].why);
    return 0;
}

static int read_flags(struct offers_run *r, const struct task_command *command, size_t sent_count)
{
    const struct args *args = &r->call->args;
    struct command_order *o = &r->order;
    const uint64_t seconds = args_seconds(args, "timeout", 0), cpus = args_number(args, "cpus", 0);
    if (r->take.reduces && !aggregate_op_parse(args_text(args, "reduce", ""), &o->op, &o->best))
        return task_refuse(r->call, "--reduce must be sum, mean, min, max, top:K or bottom:K, with K from 1 to %d",
                           AGGREGATE_BEST_MAX);
    if (seconds > TASK_SECONDS_MAX || (!seconds && args_has(args, "timeout")))
        return task_refuse(r->call, "--timeout takes 1 s to 30 days");
    if (cpus > TASK_CPUS_MAX) return task_refuse(r->call, "--cpus takes at most %d", TASK_CPUS_MAX);
    if (sent_count > COMMAND_SENT_MAX) return task_refuse(r->call, "too many files to send along; send their folder");
    if (command->in_range) return task_refuse(r->call, "with --data, {#} can't stand in a range");
    // `key{#}=1` may be an assignment, which fails, or a program's argument, which works.
    if (command->in_name) output_note(&r->call->out, "With --data, {#} is text, and no part of a variable's name.");
    o->words = text_buffer_from(&command->words, 0);
    o->placeholders = args_has(args, "literal") ? TASK_PLACEHOLDERS_NAME : TASK_PLACEHOLDERS_ALL;
    o->seconds = (uint32_t)seconds;
    o->cpus = (uint32_t)cpus;
    o->memory_bytes = args_size(args, "memory", 0);
    return task_take_prepare(&r->take);
}

static int map_sent(struct offers_run *r, const char *name)
{
    const uint32_t i = r->order.sent_count;
    const char *path = args_nth(&r->call->args, "send", i);
    struct stat st = {0};
    int fd = -1;
    const bool is_folder = !stat(path, &st) && S_ISDIR(st.st_mode);
    int status = is_folder ? task_folder_pack(r->call, path, &fd, NULL) : 0;
    if (!is_folder) fd = open(path, O_RDONLY | O_CLOEXEC);
    void *data = NULL;
    if (!status &&
        (fd < 0 || fstat(fd, &st) ||
         (st.st_size && (data = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0)) == MAP_FAILED)))
        status = task_refuse(r->call, "can't read '%s': %s", path, strerror(errno));
    if (fd >= 0) close(fd);
    if (status) return status;
    r->sent[i] = (struct slice){data, (size_t)st.st_size};
    r->order.sent_names[i] = name;
    r->order.sent_forms[i] = is_folder              ? COMMAND_SENT_FOLDER
                             : st.st_mode & S_IXUSR ? COMMAND_SENT_PROGRAM
                                                    : COMMAND_SENT_FILE;
    r->order.sent_count++;
    return 0;
}

// ---- holders ----

static void set_missing(const struct offers_run *r, struct holder *h, const char *why, size_t size)
{
    snprintf(h->missing, sizeof h->missing, "%.*s", size ? (int)size : WHY_SIZE, size ? why : "is missing");
    if (!h->missing[0]) snprintf(h->missing, sizeof h->missing, "is missing");
    output_line(h->missing);
    if (!r->call->out.json) output_note(&r->call->out, "%s: %s", h->name, h->missing);
}

static void add_holder(void *context, const struct mycel_holder *found)
{
    struct offers_run *r = context;
    r->holders = realloc(r->holders, (r->count + 1) * sizeof *r->holders);
    check(r->holders);
    struct holder *h = &r->holders[r->count++];
    *h = (struct holder){.shard = found->missing ? UINT32_MAX : found->shard, .result = -1};
    memcpy(h->member, found->member, sizeof h->member);
    snprintf(h->name, sizeof h->name, "%s", found->name);
    output_line(h->name);
    if (found->missing) set_missing(r, h, found->missing, strlen(found->missing));
}

static struct holder *holder_of(const struct offers_run *r, uint32_t shard)
{
    for (size_t i = 0; i < r->count; i++)
        if (r->holders[i].shard == shard) return &r->holders[i];
    return NULL;
}

static const char *holder_name(void *context, uint32_t shard)
{
    const struct holder *h = holder_of(context, shard);
    return h ? h->name : "a holder";
}

static void take_note(void *context, const uint8_t member[32], uint32_t what, const void *data, size_t bytes)
{
    struct offers_run *r = context;
    for (struct holder *h = r->holders; what == FRAME_NOTE_MISSING && h < r->holders + r->count; h++)
        if (!memcmp(h->member, member, sizeof h->member) && !h->has_ended) set_missing(r, h, data, bytes);
}

// The fields `holders`, `missing` and `failed` of --json.
static json_t *holders_json(const struct offers_run *r)
{
    json_t *counted = json_array(), *missing = json_object(), *failed = json_array();
    for (const struct holder *h = r->holders; h < r->holders + r->count; h++) {
        if (h->missing[0])
            json_object_set_new(missing, h->name, output_text(h->missing));
        else
            json_array_append_new(h->status ? failed : counted, output_text(h->name));
    }
    return json_pack("{s:o, s:o, s:o}", "holders", counted, "missing", missing, "failed", failed);
}

static const char *join_names(const json_t *names, char out[NAMES_SIZE])
{
    out[0] = 0;
    for (size_t i = 0, used = 0; i < json_array_size(names) && used < NAMES_SIZE; i++)
        used += (size_t)snprintf(out + used, NAMES_SIZE - used, "%s%s", i ? ", " : "",
                                 json_string_value(json_array_get(names, i)));
    return out;
}

// ---- without a total ----

static json_t *text_json(struct task_text text)
{
    char *bytes = calloc(text.size + 1, 1);
    check(bytes);
    const bool is_read = !text.size || pread(text.fd, bytes, text.size, 0) == (ssize_t)text.size;
    for (size_t i = 0; i < text.size; i++)
        if (!bytes[i]) bytes[i] = ' ';
    json_t *whole = output_text(is_read ? bytes : NULL);
    free(bytes);
    return whole;
}

// Holders run one command, so their files would have equal names: each gets a folder.
static int place_files(const struct offers_run *r, const struct holder *h, const struct task_result *result)
{
    char folder[TASK_PATH], taken[TASK_PATH], id[CORE_ID_HEX];
    enum core_err err;
    hex_encode(id, h->member, sizeof h->member);
    const bool is_plain = pack_path_stays_inside(h->name) && !strchr(h->name, '/') && h->name[0] != '.';
    snprintf(folder, sizeof folder, "%s/%s", r->take.to, is_plain ? h->name : id);
    (void)mkdir(folder, 0777);  // the next step reports the error
    if (task_result_place(result, folder, taken, &err)) {
        output_note(&r->call->out, "%s: its files are in %s", h->name, folder);
        return 0;
    }
    output_error(&r->call->out, core_error_name(err),
                 err == CORE_ERR_EXISTS ? "'%s' already exists and differs; remove it, or give -o DIR"
                                        : "'%s' cannot be written",
                 taken);
    return core_error_exit(err);
}

static int show_result(struct offers_run *r, const struct holder *h)
{
    const struct output *out = &r->call->out;
    struct task_result result;
    struct task_text texts[2];
    char left[TASK_LEFT];
    int status = task_result_unpack(r->call, h->result, r->take.to, &result);
    if (status) return status;
    json_t *files = json_array();
    const bool has_files = !h->status && task_result_files(&result, files, NAMED_FILES);
    task_result_texts(&result, texts);
    task_result_left(&result, left);
    if (out->json)
        output_json(json_pack("{s:o, s:I, s:o, s:o, s:O}", "holder", output_text(h->name), "status",
                              (json_int_t)h->status, "out", text_json(texts[0]), "err", text_json(texts[1]), "files",
                              files));
    else
        task_printer_result(&r->printer, (uint64_t)(h - r->holders), h->name, texts);
    if (h->status) output_note(out, "%s: failed with status %u", h->name, h->status);
    if (left[0]) output_note(out, "%s: not among its results: %s", h->name, left);
    if (has_files) status = place_files(r, h, &result);
    json_decref(files);
    task_texts_close(texts);
    task_result_drop(&result);
    return status;
}

static void show_results(struct offers_run *r, bool in_order)
{
    for (struct holder *h = r->holders; h < r->holders + r->count; h++) {
        if (in_order && !h->has_ended && !h->missing[0]) return;
        if (h->result < 0) continue;
        const int status = show_result(r, h);
        if (!r->status) r->status = status;
        close(h->result);
        h->result = -1;
    }
}

static void take_result(void *context, uint32_t shard, const uint8_t member[32], const void *data, size_t bytes)
{
    struct offers_run *r = context;
    struct holder *h = holder_of(r, shard);
    struct reader in = reader_over(data, bytes);
    (void)member;
    if (!h || h->has_ended) return;
    h->has_ended = true;
    h->status = read_u32(&in);
    if (!in.failed) h->result = frame_data_file((struct slice){in.data + in.at, in.size - in.at});
    if (h->result < 0) {
        output_error(&r->call->out, "IO", "can't take %s's result: %s", h->name,
                     in.failed ? "it is invalid" : strerror(errno));
        r->status = core_error_exit(CORE_ERR_IO);
    }
    show_results(r, args_has(&r->call->args, "keep-order"));
}

// ---- the end ----

static int report_error(const struct offers_run *r, int err)
{
    static const enum core_err errors[] = {[MYCEL_USAGE] = CORE_ERR_USAGE,
                                           [MYCEL_NO_PEER] = CORE_ERR_NO_DAEMON,
                                           [MYCEL_REFUSED] = CORE_ERR_REFUSED,
                                           [MYCEL_NOT_FOUND] = CORE_ERR_NOT_FOUND,
                                           [MYCEL_UNREACHABLE] = CORE_ERR_UNREACHABLE,
                                           [MYCEL_TIMED_OUT] = CORE_ERR_TIMED_OUT,
                                           [MYCEL_CANCELLED] = CORE_ERR_INTERRUPTED,
                                           [MYCEL_LIMIT] = CORE_ERR_LIMIT,
                                           [MYCEL_NO_MEMORY] = CORE_ERR_NO_MEMORY,
                                           [MYCEL_IO] = CORE_ERR_IO,
                                           [MYCEL_UNSUPPORTED] = CORE_ERR_UNSUPPORTED,
                                           [MYCEL_MEMBER_LOST] = CORE_ERR_UNREACHABLE,
                                           [MYCEL_MISMATCH] = CORE_ERR_VERIFY_FAILED};
    const enum core_err code = err <= MYCEL_MISMATCH && errors[err] ? errors[err] : CORE_ERR_FAILED;
    output_error(&r->call->out, core_error_name(code), "%s", mycel_explain());
    return core_error_exit(code);
}

static int report_failure(struct offers_run *r, const struct mycel_step *step)
{
    const struct output *out = &r->call->out;
    const char *name = holder_name(r, step->shard);
    struct reader in = reader_over(step->data, step->bytes);
    const uint32_t status = read_u32(&in);
    char *words = (char *)step->data + (in.failed ? step->bytes : in.at);  // a zero byte follows
    json_t *more = json_pack("{s:o, s:I, s:o}", "holder", output_text(name), "status", (json_int_t)status, "last_words",
                             output_text(words));
    output_safe(words);
    if (!out->json && words[0]) fprintf(stderr, "%s%s", words, words[strlen(words) - 1] == '\n' ? "" : "\n");
    output_error_with(out, more, "FAILED", "the program failed at %s with status %u, so there is no total", name,
                      status);
    json_decref(more);
    return core_error_exit(CORE_ERR_FAILED);
}

// A task leaves out values of another shape. Here that would be a smaller total.
static int check_total(struct offers_run *r, struct slice aggregate, const struct aggregate_text *total, size_t counted)
{
    const struct output *out = &r->call->out;
    char odd[AGGREGATE_SHAPE_TEXT], usual[AGGREGATE_SHAPE_TEXT];
    struct aggregate_reader in = aggregate_read(aggregate);
    struct aggregate_field f;
    bool differs = false;
    while (!differs && aggregate_read_field(&in, &f)) differs = !f.named && aggregate_shape(&f) != total->shape;
    if (total->too_large)
        output_error(out, "FAILED", "the total has more than 1,048,576 keys or 2,097,152 numbers");
    else if (differs)
        output_error(out, "FAILED", "%s's value is %s, and another holder's %s, so there is no total",
                     holder_name(r, f.first), aggregate_shape_text(aggregate_shape(&f), odd),
                     aggregate_shape_text(total->shape, usual));
    else if (total->odd.parts)
        output_error(out, "FAILED", "under the key '%.*s', %s's value has another shape, so there is no total",
                     (int)total->odd.key.size, (const char *)total->odd.key.data, holder_name(r, total->odd.first));
    else if (total->parts != counted)
        output_error(out, "FAILED", "the total has %u values of %zu holders", total->parts, counted);
    else
        return 0;
    return core_error_exit(CORE_ERR_FAILED);
}

// The total stays text, since its integers may have more than 64 bits.
static int print_total(struct offers_run *r, struct slice aggregate, const json_t *holders)
{
    struct aggregate_text total;
    if (aggregate_text_make(aggregate, &(struct aggregate_text_options){.name = holder_name, .context = r}, &total)) {
        output_error(&r->call->out, "NO_MEMORY", "out of memory for the total");
        return core_error_exit(CORE_ERR_NO_MEMORY);
    }
    const int status = check_total(r, aggregate, &total, json_array_size(json_object_get(holders, "holders")));
    char *rest = json_dumps(holders, JSON_COMPACT);
    check(rest);
    if (!status && r->call->out.json) {
        printf("{\"schema\":1,\"total\":%s,%s\n", total.text, rest + 1);
    } else if (!status) {
        output_written(stdout, total.text, total.size);
        putchar('\n');
    }
    free(rest);
    free(total.text);
    return status;
}

static int finish(struct offers_run *r, const struct mycel_step *step)
{
    const struct output *out = &r->call->out;
    char names[NAMES_SIZE];
    json_t *holders = holders_json(r);
    const json_t *counted = json_object_get(holders, "holders"), *failed = json_object_get(holders, "failed");
    int status = r->order.op ? print_total(r, (struct slice){step->data, step->bytes}, holders) : r->status;
    if (!r->order.op && out->json) output_json(json_incref(holders));
    if (!status && (fflush(stdout) || (r->order.op ? ferror(stdout) : r->printer.failed))) {
        output_error(out, "IO", "cannot write to standard output");
        status = core_error_exit(CORE_ERR_IO);
    }
    if (!status && !out->json && json_array_size(failed))
        output_error(out, "PARTLY", "the program failed at %s", join_names(failed, names));
    if (!status && json_array_size(failed)) status = core_error_exit(CORE_ERR_PARTLY);
    // Even -q says when holders are missing.
    struct output told = *out;
    told.quiet &= !json_object_size(json_object_get(holders, "missing"));
    if (!status && !out->json)
        output_note(&told, "%zu of %zu holders counted: %s", json_array_size(counted), r->count,
                    join_names(counted, names));
    json_decref(holders);
    return status;
}

// Ctrl-C ends this process, and with its connection the holders' programs.
static int run_step(struct offers_run *r)
{
    static uint8_t arguments[TASK_PROGRAM_MAX + 64 + COMMAND_SENT_MAX * (NAME_MAX + 8)];
    const struct args *args = &r->call->args;
    struct mycel_collection *inputs[COMMAND_SENT_MAX + 1];
    struct writer w = writer_over(arguments, sizeof arguments);
    struct mycel *m = NULL;
    command_order_write(&w, &r->order);
    struct mycel_step step = {.kind = FRAME_KIND_COMMAND,
                              .flags = r->order.op ? 0 : FRAME_STEP_EACH,
                              .inputs = inputs,
                              .input_count = r->order.sent_count + 1,
                              .arguments = arguments,
                              .argument_bytes = w.size,
                              .note = take_note,
                              .each = take_result,
                              .context = r};
    if (args_has(args, "attached")) input_watch_begin();
    int err = mycel_open(&m, r->call->home);
    if (!err)
        err = mycel_offers_open(m, args_text(args, "data", ""), args_text(args, "holders", NULL),
                                args_has(args, "allow-missing") ? FRAME_OFFERS_ALLOW_MISSING : 0, add_holder, r,
                                &inputs[r->order.sent_count]);
    for (uint32_t i = 0; !err && i < r->order.sent_count; i++)
        err = mycel_share(m, r->sent[i].data, r->sent[i].size, &inputs[i]);
    r->printer.parts = r->count;
    if (!err) err = mycel_step(m, &step);
    show_results(r, false);
    const int status = err ? report_error(r, err) : step.faulted ? report_failure(r, &step) : finish(r, &step);
    mycel_free(step.data);
    mycel_close(m);
    return status;
}

int task_offers_run(struct call *call, const struct task_command *command, char (*sent)[NAME_MAX + 1], size_t count)
{
    struct offers_run r = {.call = call,
                           .take = {.call = call, .reduces = args_has(&call->args, "reduce")},
                           .printer = {.out = &call->out, .tags = args_has(&call->args, "tag"), .headings = true}};
    int status = read_flags(&r, command, count);
    for (size_t i = 0; !status && i < count; i++) status = map_sent(&r, sent[i]);
    if (!status) status = run_step(&r);
    for (uint32_t i = 0; i < r.order.sent_count; i++)
        if (r.sent[i].size) munmap((void *)(uintptr_t)r.sent[i].data, r.sent[i].size);
    task_printer_close(&r.printer);
    free(r.holders);
    return status;
}
