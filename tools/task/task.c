// task run: names the parts, sends their files, and fetches their results as they arrive.
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/check.h"
#include "core/defaults.h"
#include "core/file.h"
#include "core/sign.h"
#include "sandbox/pack.h"
#include "tools/cli/client.h"
#include "tools/cli/input.h"
#include "tools/cli/verbs.h"
#include "tools/task/input_watch.h"
#include "tools/task/task_parts.h"
#include "tools/task/task_result.h"
#include "tools/task/task_rows.h"
#include "tools/task/task_stream.h"
#include "tools/task/task_total.h"

enum { LAST_WORDS = 10 };

// An object of the store that goes along.
struct stored {
    uint8_t hash[CORE_HASH_SIZE];
    uint64_t size;
    bool folder;
};

struct order {
    struct call *call;
    struct task_parts parts;
    // names of the shared files in each part's folder: those of --send, then those of --stored
    char sent[INPUTS_SENT_MAX][NAME_MAX + 1];
    size_t sent_count, stored_from;
    struct stored stored[INPUTS_SENT_MAX];
    int packed[INPUTS_SENT_MAX];  // of a folder of --send: a nameless file with its stream; else -1
    struct task_rows rows;
    const char *to;  // where results go
    bool detach, reduces;
    const struct task_watch *watch;  // NULL: print the programs' output
    // ---- while results come ----
    uint64_t placed, failed, refused;
    uint64_t differing;  // two peers did a part, and came to different results
    bool lost;           // one could not be fetched
    bool own;            // this peer gave the task; one of version 1.1 may follow another member's
    struct shown_total total;
};

__attribute__((format(printf, 2, 3))) static int refuse(const struct order *o, const char *format, ...)
{
    char text[2 * INPUT_NAME_MAX];
    va_list list;
    va_start(list, format);
    vsnprintf(text, sizeof text, format, list);
    va_end(list);
    output_error(&o->call->out, "USAGE", "%s", text);
    return core_error_exit(CORE_ERR_USAGE);
}

// ---- what goes along ----

// "textures" of "scene/textures/", as shells complete it.
static bool last_part(const char *path, char out[NAME_MAX + 1])
{
    size_t end = strlen(path);
    while (end > 0 && path[end - 1] == '/') end--;
    size_t begin = end;
    while (begin > 0 && path[begin - 1] != '/') begin--;
    return snprintf(out, NAME_MAX + 1, "%.*s", (int)(end - begin), path + begin) <= NAME_MAX &&
           pack_path_stays_inside(out);
}

static bool is_folder(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

// Packing may take any time, so it comes before the request: the peer gives up on a pipe that is silent for a minute.
static int pack_folders(struct order *o)
{
    int status = 0;
    for (size_t i = 0; !status && i < o->stored_from; i++) {
        const char *path = args_nth(&o->call->args, "send", i);
        struct client c;
        if (!is_folder(path)) continue;
        status = client_open(&c, o->call);  // without a peer, the time would be wasted
        if (!status) client_close(&c);
        if (!status) status = task_stream_pack(o->call, path, &o->packed[i]);
    }
    return status;
}

// The writer has its own descriptors.
static void close_packed(struct order *o)
{
    for (size_t i = 0; i < INPUTS_SENT_MAX; i++) {
        if (o->packed[i] >= 0) close(o->packed[i]);
        o->packed[i] = -1;
    }
}

static bool send_stored(int to, const struct stored *s, const char *name)
{
    return task_stream_head(to, TASK_STREAM_SENT | TASK_STREAM_STORED | (s->folder ? TASK_STREAM_FOLDER : 0), s->size,
                            name) &&
           !file_write(to, (struct slice){s->hash, sizeof s->hash});
}

static int send_all(const struct order *o, int to)
{
    static const uint8_t end[TASK_STREAM_HEAD] = {0};
    uint8_t *buffer = malloc(TASK_STREAM_COPY);
    const char *path = NULL;
    bool good = buffer;
    for (size_t i = 0; good && (path = args_nth(&o->call->args, "send", i)); i++)
        good = o->packed[i] >= 0 ? task_stream_packed(to, o->packed[i], o->sent[i], buffer)
                                 : task_stream_file(to, TASK_STREAM_SENT, path, o->sent[i], buffer);
    for (size_t i = o->stored_from; good && i < o->sent_count; i++) good = send_stored(to, &o->stored[i], o->sent[i]);
    for (size_t i = 0; good && !o->parts.numbered && i < o->parts.count; i++) {
        path = o->parts.paths[i];
        good = o->rows.ends ? task_stream_head(to, TASK_STREAM_PART, task_rows_size(&o->rows, i), o->parts.names[i]) &&
                                  task_rows_send(&o->rows, i, to, buffer, TASK_STREAM_COPY)
                            : task_stream_file(to, TASK_STREAM_PART, path, o->parts.names[i], buffer);
    }
    if (good) return file_write(to, (struct slice){end, sizeof end}) ? 1 : 0;
    if (path && errno != EPIPE)  // the peer has refused the task, and says why
        fprintf(stderr, "mycel: '%s' could not be read to its end, or changed meanwhile\n", path);
    return 1;
}

static bool is_part(const struct order *o, const char *name)
{
    for (size_t i = 0; !o->parts.numbered && i < o->parts.count; i++)
        if (strcmp(o->parts.names[i], name) == 0) return true;
    return false;
}

// Gives what goes along its name in the parts' folders.
static int add_sent(struct order *o, const char *path)
{
    const size_t i = o->sent_count;
    if (!last_part(path, o->sent[i])) return refuse(o, "'%s': give the folder by its name, without dots", path);
    for (size_t k = 0; k < i; k++)
        if (strcmp(o->sent[i], o->sent[k]) == 0)
            return refuse(o, "two files to send along are called '%s'", o->sent[i]);
    if (is_part(o, o->sent[i])) return refuse(o, "'%s' is given both as a part and to --send", path);
    o->sent_count++;
    return 0;
}

static int check_stored(struct order *o, const char *name)
{
    json_t *answer;
    struct stored *s = &o->stored[o->sent_count];
    json_t *fields = json_pack("{s:s, s:b}", "object", name, "own", true);  // the parts may run it
    int status = client_ask(o->call, "store_show", fields, CLIENT_PATIENCE_MS, &answer);
    s->size = (uint64_t)field_number(answer, "bytes", 0);
    s->folder = strcmp(field_text(json_array_get(json_object_get(answer, "names"), 0), "what", ""), "folder") == 0;
    if (!status && !hex_decode(s->hash, sizeof s->hash, field_text(answer, "object", "")))
        status = refuse(o, "object '%s' not found in the store", name);
    json_decref(answer);
    return status ? status : add_sent(o, name);
}

static int check_sent(struct order *o)
{
    const char *path;
    int status = 0;
    for (size_t i = 0; !status && (path = args_nth(&o->call->args, "send", i)); i++) {
        struct stat st;
        if (i >= INPUTS_SENT_MAX) return refuse(o, "too many files to send along, from '%s' on", path);
        if (stat(path, &st) || (!S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode)) || access(path, R_OK))
            return refuse(o, "'%s' isn't a readable file or folder", path);
        status = add_sent(o, path);
    }
    o->stored_from = o->sent_count;
    for (size_t i = 0; !status && (path = args_nth(&o->call->args, "stored", i)); i++) {
        if (o->sent_count >= INPUTS_SENT_MAX) return refuse(o, "too many files to send along, from '%s' on", path);
        status = check_stored(o, path);
    }
    return status;
}

// "./work.sh" and "bin/work.sh" are there only where they are sent along, or are the part.
static int check_program(const struct order *o)
{
    const char *program = o->call->args.rest[0];
    if (!program[0]) return refuse(o, "the program's name is empty");
    if (program[0] == '/' || !strchr(program, '/') || strstr(program, "{}")) return 0;
    const char *name = program + 2 * (strncmp(program, "./", 2) == 0);
    const size_t size = strcspn(name, "/");
    for (size_t i = 0; i < o->sent_count; i++)
        if (strncmp(o->sent[i], name, size) == 0 && !o->sent[i][size]) return 0;
    if (is_part(o, name)) return 0;
    return refuse(o, "the peers don't have '%s'; send it along: --send %.*s", program, (int)size, name);
}

// ---- results ----

static const char *name_of(const struct order *o, uint64_t part, char out[TEXT_SIZE])
{
    if (!o->parts.numbered) return part < o->parts.count ? o->parts.names[part] : "?";
    if (o->watch)
        o->watch->name(o->watch->context, o->parts.first + part, out);
    else
        snprintf(out, TEXT_SIZE, "%0*llu", (int)o->parts.digits, (unsigned long long)(o->parts.first + part));
    return out;
}

// Of mycel's own code: there is nothing to fetch.
static void take_found(struct order *o, json_t *result, const char *name, const char *shown)
{
    const struct output *out = &o->call->out;
    const bool failed = strcmp(field_text(result, "state", ""), "failed") == 0;
    o->placed++;
    o->failed += failed;
    if (out->json) {
        json_object_set_new(result, "name", output_text(name));
        output_json(json_incref(result));
    } else if (failed) {
        output_note(out, "%s: %s (%s)", shown, field_text(result, "why", "it failed"), field_text(result, "peer", "?"));
    } else {
        task_found_print(json_object_get(result, "found"), name);
    }
}

// Nobody knows which of them is right, so nothing is made of either.
static void take_difference(struct order *o, json_t *result, const char *name, const char *shown)
{
    o->placed++;
    o->differing++;
    if (o->call->out.json) {
        json_object_set_new(result, "name", output_text(name));
        output_json(json_incref(result));
    } else {
        output_error(&o->call->out, "VERIFY_FAILED", "'%s': %s and %s came to different results", shown,
                     field_text(result, "peer", "?"), field_text(result, "checked_by", "?"));
    }
}

static void take_result(struct order *o, json_t *result)
{
    char number[TEXT_SIZE], taken[TASK_PATH], shown[INPUT_NAME_MAX + 1], left[TASK_LEFT];
    const uint64_t part = (uint64_t)field_number(result, "part", 0);
    const bool failed = strcmp(field_text(result, "state", ""), "failed") == 0;
    const char *name = name_of(o, part, number);
    const struct output *out = &o->call->out;
    struct task_result r;
    enum core_err err;
    snprintf(shown, sizeof shown, "%s", name);
    output_line(shown);
    if (o->reduces) shown_total_leave_out(&o->total, name);  // only such parts are reported
    if (strcmp(field_text(result, "state", ""), "differs") == 0) {
        take_difference(o, result, name, shown);
        return;
    }
    if (json_object_get(result, "found")) {
        take_found(o, result, name, shown);
        return;
    }
    if (o->lost || task_result_open(o->call, field_text(result, "object", ""), o->to, &r)) {
        o->lost = true;
        return;
    }
    const char *wrong = failed || !o->watch ? NULL
                                            : o->watch->look(o->watch->context, &r, o->parts.first + part,
                                                             field_text(result, "peer", "?"));
    o->failed += failed || wrong;
    o->placed++;
    task_result_left(&r, left);
    if (out->json) {
        json_object_set_new(result, "name", output_text(name));
        if (left[0]) json_object_set_new(result, "left_out", output_text(left));
        if (wrong) json_object_set_new(result, "wrong", output_text(wrong));
        if (failed) {
            char words[TASK_WORDS];
            task_result_last_words(&r, words);
            json_object_set_new(result, "last_words", output_text(words));
        }
        output_json(json_incref(result));
    } else if (!o->watch && !o->reduces) {
        task_result_print(&r, false, 0, stdout);
        fflush(stdout);
    }
    if (failed) {
        output_note(out, "%s: failed at %s with status %.0f, tried %.0f time%s; its last output:", shown,
                    field_text(result, "peer", "?"), field_number(result, "status", 0),
                    field_number(result, "tries", 1), field_number(result, "tries", 1) == 1 ? "" : "s");
        if (!out->quiet && !out->json && (o->watch || o->reduces))
            task_result_print(&r, false, LAST_WORDS, o->reduces ? stderr : stdout);
        if (!out->quiet && !out->json) task_result_print(&r, true, LAST_WORDS, stderr);
    } else if (wrong) {
        output_note(out, "%s: %s gave no result: %s", shown, field_text(result, "peer", "?"), wrong);
    } else if (!task_result_place(&r, o->to, taken, &err)) {
        o->refused++;
        output_error(out, core_error_name(err),
                     err == CORE_ERR_EXISTS ? "'%s' already exists and differs; give -o DIR" : "'%s' cannot be written",
                     taken);
    } else {
        output_note(out, "%s: done by %s, %llu of %llu", shown, field_text(result, "peer", "?"),
                    (unsigned long long)o->placed, (unsigned long long)o->parts.count);
        if (left[0]) output_note(out, "%s: not among its results: %s", shown, left);
    }
    task_result_drop(&r);
}

static void say_older(const struct order *o, const json_t *answer)
{
    size_t i;
    json_t *name;
    json_array_foreach(json_object_get(answer, "older"), i, name)
        output_note(&o->call->out, "%s takes no part: this task needs mycel %s or later there.",
                    json_string_value(name), field_text(answer, "needs_version", "?"));
}

// Who meets the needs of the parts, and who doesn't.
static void say_members(const struct order *o, json_t *members)
{
    size_t i;
    json_t *m;
    if (o->call->out.json && json_is_array(members)) output_json(json_pack("{s:O}", "members", members));
    json_array_foreach(members, i, m)
    {
        const double parts = field_number(m, "parts", 0);
        const char *why = field_text(m, "why", "");
        if (o->call->out.json || !field_true(m, "alive")) continue;
        if (parts > 0)
            output_note(&o->call->out, "%s takes part.", field_text(m, "peer", "?"));
        else if (why[0])
            output_note(&o->call->out, "%s takes no part: it %s.", field_text(m, "peer", "?"), why);
    }
}

static void take_answer(struct order *o, json_t *answer, char id[CORE_ID_HEX])
{
    const json_t *task = json_object_get(answer, "task");
    size_t i;
    json_t *result;
    if (o->reduces) shown_total_take(&o->total, &o->call->out, answer);
    if (!o->call->out.json) client_make_safe(answer);
    say_older(o, answer);
    say_members(o, json_object_get(answer, "members"));
    if (task && !id[0]) {
        snprintf(id, CORE_ID_HEX, "%s", field_text(task, "id", ""));
        o->own = field_true(task, "own");
        if (o->call->out.json)
            output_json(json_pack("{s:s, s:I}", "id", id, "parts", (json_int_t)o->parts.count));
        else if (o->detach)
            printf("%s\n", id);
        else
            output_note(&o->call->out, "Task %.8s: %llu part%s", id, (unsigned long long)o->parts.count,
                        o->parts.count == 1 ? "" : "s");
    }
    if (o->detach) return;
    json_array_foreach(json_object_get(answer, "results"), i, result) take_result(o, result);
}

// All results have arrived: the task's objects needn't be kept.
static int finish(struct order *o, const char *id)
{
    json_t *answer;
    if (o->lost || o->refused) {
        output_note(&o->call->out, "The task stays until all its results are here: the same command continues.");
        return core_error_exit(o->refused ? CORE_ERR_EXISTS : CORE_ERR_PARTLY);
    }
    const int status = client_ask(o->call, "task_taken", json_pack("{s:s}", "task", id), CLIENT_PATIENCE_MS, &answer);
    const json_t *total = json_object_get(answer, "total");
    if (o->call->out.json && json_is_object(total))
        output_json(json_pack("{s:O}", "total", total));
    else
        task_found_print(total, "total");
    json_decref(answer);
    return status ? status : o->failed || o->differing ? core_error_exit(CORE_ERR_PARTLY) : 0;
}

static int finish_total(struct order *o, const char *id, bool ended)
{
    char number[TEXT_SIZE];
    json_t *answer = NULL;
    const uint64_t odd = (uint64_t)field_number(json_object_get(o->total.end, "odd_key"), "first", 0);
    const int status = shown_total_print(&o->total, &o->call->out, name_of(o, odd, number));
    if (ended || (status && status != core_error_exit(CORE_ERR_PARTLY))) return status;
    const int taken = client_ask(o->call, "task_taken", json_pack("{s:s}", "task", id), CLIENT_PATIENCE_MS, &answer);
    json_decref(answer);
    return status ? status : taken;
}

static void cancel(struct order *o, const char *id)
{
    json_t *answer;
    client_forget_interrupt();
    (void)client_ask(o->call, "task_cancel", json_pack("{s:s}", "task", id), 2 * CLIENT_PATIENCE_MS, &answer);
    json_decref(answer);
}

// Nobody can run it, so that it isn't left to wait where nothing came of it.
static void withdraw(struct order *o, const char *id)
{
    if (id[0] && !o->placed && o->own) cancel(o, id);
}

static int follow(struct order *o, struct client *c)
{
    char id[CORE_ID_HEX] = "";
    int status = 0, final = 0;
    for (bool last = false; !status && !last;) {
        json_t *answer;
        status = client_next(c, -1, &answer, &last, &final);
        if (!answer) break;
        take_answer(o, answer, id);
        json_decref(answer);
        if (o->total.end && !o->lost) return finish_total(o, id, last);
        if (!last && !o->detach && !o->reduces && o->placed == o->parts.count) return finish(o, id);
        if (o->lost || client_interrupted()) break;
    }
    shown_total_clear_line(&o->total);
    if (client_interrupted() || status == core_error_exit(CORE_ERR_INTERRUPTED)) {
        if (input_watch_ended() && id[0] && o->own)
            cancel(o, id);
        else if (id[0])
            output_note(&o->call->out,
                        "The task continues; the same command fetches its results, 'mycel task ls' shows it.");
        else
            output_note(&o->call->out, "Not all files were read, so no task was created.");
        return core_error_exit(CORE_ERR_INTERRUPTED);
    }
    if (status == core_error_exit(CORE_ERR_REFUSED) && !o->total.summed) withdraw(o, id);
    if (status || final || o->detach) return status ? status : final;
    if (o->lost) return finish(o, id);
    output_error(&o->call->out, "REFUSED", "the task was cancelled");
    return core_error_exit(CORE_ERR_REFUSED);
}

static json_t *request(const struct order *o)
{
    const struct args *args = &o->call->args;
    json_t *words = json_array();
    for (size_t i = 0; i < args->rest_count; i++) {
        json_t *word = json_string(args->rest[i]);
        if (!word) {
            json_decref(words);
            return NULL;
        }
        json_array_append_new(words, word);
    }
    // On a terminal, the command waits while a program is being installed.
    const bool unattended = !isatty(STDERR_FILENO);
    return json_pack(
        "{s:o, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:b, s:b, s:b, s:s*}", "program", words, "parts",
        (json_int_t)o->parts.count, "first", (json_int_t)o->parts.first, "digits", (json_int_t)o->parts.digits,
        "seconds", (json_int_t)args_seconds(args, "timeout", DEFAULT_PART_HOURS * 3600), "retries",
        (json_int_t)args_number(args, "retries", DEFAULT_RETRIES), "replicas",
        (json_int_t)args_number(args, "replicas", DEFAULT_REPLICAS), "short_from",
        (json_int_t)(o->watch ? o->watch->short_from : 0), "cpus", (json_int_t)args_number(args, "cpus", 0), "memory",
        (json_int_t)args_size(args, "memory", 0), "gpu", args_has(args, "gpu"), "detach", o->detach, "unattended",
        unattended, "reduce", o->reduces ? args_text(args, "reduce", "") : NULL);
}

static int run(struct order *o)
{
    struct client c;
    int ends[2] = {-1, -1};
    const bool reads = !o->parts.numbered || o->sent_count;
    json_t *fields = request(o);
    if (!fields) return refuse(o, "the program's arguments must be valid UTF-8");
    client_catch_interrupts();
    if (args_has(&o->call->args, "attached")) input_watch_begin();
    int status = client_open(&c, o->call);
    if (!status && reads && pipe2(ends, O_CLOEXEC)) {
        output_error(&o->call->out, "IO", "cannot make a pipe: %s", strerror(errno));
        status = core_error_exit(CORE_ERR_IO);
        client_close(&c);
    }
    if (status) {
        json_decref(fields);
        return status;
    }
    fflush(NULL);
    const pid_t writer = reads ? fork() : -1;
    if (writer == 0) {
        close(ends[0]);
        _exit(send_all(o, ends[1]));
    }
    close_packed(o);
    if (reads) close(ends[1]);
    status = client_send_file(&c, "task_run", fields, ends[0]);
    if (reads) close(ends[0]);
    if (!status) status = follow(o, &c);
    client_close(&c);
    if (writer > 0) waitpid(writer, NULL, 0);
    return status;
}

static bool names_its_part(const struct args *args)
{
    for (size_t i = 0; i < args->rest_count; i++)
        if (strstr(args->rest[i], "{}")) return true;
    return false;
}

int command_task_run(struct call *call)
{
    return task_run(call, NULL);
}

int task_run(struct call *call, const struct task_watch *watch)
{
    struct stat st;
    struct order o = {.call = call,
                      .to = args_text(&call->args, "output", "."),
                      .detach = args_has(&call->args, "detach"),
                      .reduces = !watch && args_has(&call->args, "reduce"),
                      .watch = watch};
    const uint64_t replicas = args_number(&call->args, "replicas", DEFAULT_REPLICAS);
    for (size_t i = 0; i < INPUTS_SENT_MAX; i++) o.packed[i] = -1;
    int status = task_parts_find(call, &o.parts);
    if (!status) status = check_sent(&o);
    if (!status) status = check_program(&o);
    if (!status && (replicas < 1 || replicas > 2)) status = refuse(&o, "--replicas takes 1 or 2");
    if (!status && !names_its_part(&call->args))
        status = refuse(&o, "the command lacks %s, the placeholder for a part's name", "{}");
    if (!status && o.reduces && args_has(&call->args, "output"))
        status = refuse(&o, "with --reduce no files come back, and the total is printed; leave out -o");
    if (o.reduces)
        o.to = getenv("TMPDIR") && *getenv("TMPDIR") ? getenv("TMPDIR") : "/var/tmp";  // for failed parts' output
    if (!status) (void)mkdir(o.to, 0777);  // the next step reports the error
    if (!status && (stat(o.to, &st) || !S_ISDIR(st.st_mode) || access(o.to, W_OK)))
        status = refuse(&o, "'%s' isn't a writable folder", o.to);
    if (!status) status = task_rows_read(call, &o.parts, &o.rows);
    if (!status) status = pack_folders(&o);
    if (!status) status = run(&o);
    close_packed(&o);
    task_rows_free(&o.rows);
    shown_total_close(&o.total);
    task_parts_free(&o.parts);
    return status;
}
