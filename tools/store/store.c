// store put, get, pin, unpin, rm.
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/check.h"
#include "core/hash.h"
#include "node/clock.h"
#include "node/store/long_name.h"
#include "node/sandbox/folder.h"
#include "node/sandbox/pack.h"
#include "tools/cli/client.h"
#include "tools/cli/input.h"
#include "tools/store/store_lookup.h"
#include "tools/cli/output_path.h"
#include "tools/cli/verbs.h"
#include "tools/store/secrets.h"
#include "tools/store/sent_folder.h"

enum { TROUBLE_SIZE = 256, NAME_SIZE = 32, SHORT_HASH = 8 };

// ---- progress ----

struct meter {
    uint64_t began_ms;
    double began_at;  // bytes that were there then
    char stage[NAME_SIZE];
    bool drawn;
};

static void clear_line(struct meter *m)
{
    if (m->drawn) fputs("\r\033[K", stderr);
    m->drawn = false;
}

// "reading: 1.2 GB of 5 GB, 800 MB/s, 4s left", over and over on a terminal.
static void show_progress(struct meter *m, const struct output *out, const json_t *progress)
{
    const char *stage = field_text(progress, "stage", "");
    const bool copying = strcmp(stage, "copying") == 0, keeping = strcmp(stage, "keeping") == 0;
    const double done = field_number(progress, "done", 0);
    const double bytes = field_number(progress, copying ? "all" : keeping ? "files" : "bytes", 0);
    const double before = keeping ? field_number(progress, "before", 0) : 0;  // which took no time to speak of
    char a[TEXT_SIZE], b[TEXT_SIZE], c[TEXT_SIZE], d[TEXT_SIZE];
    const uint64_t now_ms = node_clock_ms();
    if (strcmp(stage, m->stage) != 0) {
        snprintf(m->stage, sizeof m->stage, "%s", stage);
        m->began_ms = now_ms;
        m->began_at = done;
        if (!out->progress && !out->quiet && copying) output_note(out, "Stored here; others copy it");
    }
    if (!out->progress || out->quiet) return;
    clear_line(m);
    m->drawn = true;
    if (copying)
        fprintf(stderr, "copying to others: %.0f of %.0f copies", field_number(progress, "copies", 0),
                field_number(progress, "wanted", 0));
    else
        fputs(stage, stderr);
    if (copying && done == 0) return;  // of small ones, the copies are all that is counted
    const double seconds = (double)(now_ms - m->began_ms) / 1000,
                 rate = seconds > 0 ? (done - before - m->began_at) / seconds : 0;
    if (keeping)
        fprintf(stderr, ": %.0f of %.0f files", done, bytes);
    else
        fprintf(stderr, ": %s of %s", text_bytes(a, done), text_bytes(b, bytes));
    if (!keeping && done >= bytes) {  // the last part may take seconds
        fputs(", writing to the disk", stderr);
        return;
    }
    if (before > 0) fprintf(stderr, ", %.0f were there before", before);
    if (rate <= 0) return;
    if (keeping)
        fprintf(stderr, ", %.0f/s", rate);
    else
        fprintf(stderr, ", %s/s", text_bytes(c, rate));
    fprintf(stderr, ", %s left", text_seconds(d, bytes > done ? (bytes - done) / rate : 0));
}

int store_move(struct call *call, const char *verb, json_t *fields, int file, json_t **last_answer)
{
    struct client c;
    struct meter meter = {0};
    *last_answer = NULL;
    client_catch_interrupts();
    int status = client_open(&c, call), final = 0;
    if (status) {
        json_decref(fields);
        return status;
    }
    status = client_send_file(&c, verb, fields, file);
    for (bool last = false; status == 0 && !last;) {
        json_t *answer;
        status = client_next(&c, -1, &answer, &last, &final);
        if (!answer || last) clear_line(&meter);
        if (!answer) break;
        if (!call->out.json) client_make_safe(answer);
        if (last)
            *last_answer = json_incref(answer);
        else if (call->out.json)
            output_json(json_incref(answer));
        else
            show_progress(&meter, &call->out, json_object_get(answer, "progress"));
        json_decref(answer);
    }
    client_close(&c);
    if (client_interrupted() && call->out.progress) fputs("\r\033[K", stderr);  // the terminal's ^C
    return status ? status : final;
}

// ---- put ----

static const char *last_part(char *path)
{
    size_t size = strlen(path);
    while (size > 1 && path[size - 1] == '/') path[--size] = 0;
    const char *slash = strrchr(path, '/');
    return slash && slash[1] ? slash + 1 : path;
}

static void join_names(const json_t *list, char *out, size_t size)
{
    size_t i, used = 0;
    json_t *name;
    out[0] = 0;
    json_array_foreach(list, i, name)
    {
        const int n = snprintf(out + used, size - used, "%s%s", i ? ", " : "", json_string_value(name));
        if (n < 0 || used + (size_t)n >= size) return;
        used += (size_t)n;
    }
}

static int say_put(struct call *call, const char *name, json_t *answer, int status)
{
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    char size[TEXT_SIZE], on[256];
    join_names(json_object_get(answer, "on"), on, sizeof on);
    printf("%.*s  %s  %s  %s on %s\n", isatty(STDOUT_FILENO) ? SHORT_HASH : 2 * CORE_HASH_SIZE,
           field_text(answer, "object", ""), name, text_bytes(size, field_number(answer, "bytes", 0)),
           field_true(answer, "kept") ? "kept" : "NOT kept: only", on);
    store_say_short(call, name);
    if (!field_true(answer, "kept"))
        output_note(
            &call->out,
            "No other peer has enough space. It is copied as soon as one has: 'mycel up --disk SIZE' gives more.");
    json_decref(answer);
    return status;
}

void store_say_short(const struct call *call, const char *name)
{
    char called[LONG_NAME_SHORT];
    if (long_name_is(name) && long_name_short(name, called))
        output_note(
            &call->out,
            "'%s' is called %s in the mesh, whose names have at most %d bytes; 'get' knows and gives the whole one",
            name, called, LONG_NAME_MOST);
}

// Identifies the files and their modification times, so that the peer recognises a transfer in progress.
static json_t *source_of(const struct pack *p, int folder)
{
    struct hash_state state;
    struct stat st = {0};
    char hex[2 * CORE_HASH_SIZE + 1];
    (void)fstat(folder, &st);
    hash_begin(&state);
    hash_add(&state, &st.st_dev, sizeof st.st_dev);
    hash_add(&state, &st.st_ino, sizeof st.st_ino);
    pack_hash_listing(p, &state);
    const struct core_hash source = hash_end(&state);
    hex_encode(hex, source.bytes, sizeof source.bytes);
    return json_string(hex);
}

struct writing {
    pid_t child;
    int trouble;  // files that the peer couldn't read are sent by this process
};

// A child gives the folder to the peer. It goes on after Ctrl-C, as the peer does with a file, and holds no terminal.
static struct writing begin_writing(const struct pack *p, const char *path, const int to[2])
{
    int told[2];
    fflush(NULL);
    if (pipe2(told, O_CLOEXEC)) return (struct writing){-1, -1};
    const pid_t child = fork();
    if (child != 0) {
        close(told[1]);
        return (struct writing){child, told[0]};
    }
    char trouble[TROUBLE_SIZE];
    const int nowhere = open("/dev/null", O_RDWR | O_CLOEXEC);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) dup2(nowhere, fd);
    setsid();
    close(to[0]);
    const enum core_err err = pack_write(p, path, to[1], trouble);
    if (err && err != CORE_ERR_IO)
        dprintf(told[1], "'%s' cannot be stored: %s", trouble,
                err == CORE_ERR_VERIFY_FAILED ? "it changed while it was read" : core_error_text(err));
    _exit(core_error_exit(err));
}

// The overall exit status; prints the child's error if it failed.
static int end_writing(const struct writing *w, int status)
{
    char trouble[2 * TROUBLE_SIZE] = "";
    int ended = 0;
    if (w->child > 0 && status != core_error_exit(CORE_ERR_INTERRUPTED)) {
        if (read(w->trouble, trouble, sizeof trouble - 1) < 0 || waitpid(w->child, &ended, 0) < 0) ended = 0;
        output_safe(trouble);
        if (trouble[0]) fprintf(stderr, "mycel: %s\n", trouble);
    }
    if (w->trouble >= 0) close(w->trouble);
    return status && trouble[0] && WIFEXITED(ended) ? WEXITSTATUS(ended) : status;
}

static int put_folder(struct call *call, const char *path, int folder, json_t *fields, json_t **answer)
{
    struct pack p;
    const char *name = field_text(fields, "name", "");
    int ends[2] = {-1, -1};
    int status = sent_folder_list(&(struct sent_folder){.call = call, .path = path}, &p);
    enum core_err err = !status && long_name_is(name) ? pack_under(&p, name) : CORE_ERR_OK;
    if (!status && !err && pipe2(ends, O_CLOEXEC)) err = core_error_from_errno(errno);
    if (err) {
        output_error(&call->out, core_error_name(err), "'%s' cannot be stored: %s", path, core_error_text(err));
        status = core_error_exit(err);
    }
    if (status) {
        pack_free(&p);
        json_decref(fields);
        return status;
    }
    struct writing w = begin_writing(&p, path, ends);
    close(ends[1]);
    json_object_set_new(fields, "what", json_string("folder"));
    json_object_set_new(fields, "bytes", json_integer((json_int_t)p.size));
    json_object_set_new(fields, "source", source_of(&p, folder));
    status = store_move(call, "store_put", fields, ends[0], answer);
    close(ends[0]);
    pack_free(&p);
    return end_writing(&w, status);
}

int command_store_put(struct call *call)
{
    const struct args *args = &call->args;
    if (args_has(args, "each")) return store_put_folder_each(call);
    char *path = strdup(args->words[0]);
    check(path);
    struct stat st;
    json_t *answer = NULL, *fields = json_object();
    const char *name = args_text(args, "name", last_part(path));
    int status = 0;
    // In whatever bytes the disk has for it: only text can be sent, and only text is a name.
    if (json_object_set_new(fields, "name", json_string(name))) {
        output_error(&call->out, "USAGE", "this file's name isn't valid text; give --name NAME");
        status = core_error_exit(CORE_ERR_USAGE);
    }
    if (args_has(args, "copies"))
        json_object_set_new(fields, "copies", json_integer((json_int_t)args_number(args, "copies", 0)));
    if (!status && input_is_standard(path) && !args_has(args, "name")) {
        output_error(&call->out, "USAGE", "standard input has no name; give --name NAME");
        status = core_error_exit(CORE_ERR_USAGE);
    }
    const int fd = status ? -1 : input_open(path);
    if (!status && (fd < 0 || fstat(fd, &st))) {
        output_error(&call->out, core_error_name(core_error_from_errno(errno)), "'%s' cannot be read: %s", path,
                     strerror(errno));
        status = 1;
    } else if (!status && !S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode)) {
        output_error(&call->out, "UNSUPPORTED", "'%s' is neither a file nor a folder", path);
        status = core_error_exit(CORE_ERR_UNSUPPORTED);
    }
    if (status) {
        json_decref(fields);
    } else {
        if (!input_is_standard(path)) secrets_warn_of_named(path);
        status = S_ISDIR(st.st_mode) ? put_folder(call, path, fd, fields, &answer)
                                     : store_move(call, "store_put", fields, fd, &answer);
        if (status == core_error_exit(CORE_ERR_INTERRUPTED))
            output_note(&call->out, "The peer continues with it; the same command shows the progress.");
        status = say_put(call, name, answer, status);
    }
    if (fd >= 0) close(fd);
    free(path);
    return status;
}

// ---- get ----

static int refuse_output(const struct call *call, const char *path)
{
    if (!args_has(&call->args, "replace")) return output_path_refuse(call, path, "");
    output_error(&call->out, "EXISTS", "'%s' already exists, and --replace removes no folder; give another -o PATH",
                 path);
    return core_error_exit(CORE_ERR_EXISTS);
}

// Whether the object that `answer` tells of is called so in the mesh, which has a shorter name for it.
static bool is_whole_name(const json_t *answer, const char *name)
{
    char called[LONG_NAME_SHORT];
    const json_t *names = json_object_get(answer, "names"), *one;
    size_t i;
    if (!long_name_is(name) || !long_name_short(name, called)) return false;
    json_array_foreach(names, i, one) if (strcmp(json_string_value(one), called) == 0) return true;
    return false;
}

// The one entry in the folder, if the object's whole name lies there.
static bool find_whole(const json_t *answer, const char *folder, char name[LONG_NAME_SIZE])
{
    DIR *dir = opendir(folder);
    uint32_t count = 0;
    for (struct dirent *e = dir ? readdir(dir) : NULL; e; e = readdir(dir))
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0 && count++ == 0)
            snprintf(name, LONG_NAME_SIZE, "%s", e->d_name);
    if (dir) closedir(dir);
    return count == 1 && is_whole_name(answer, name);
}

// Never replaces a file that has appeared in the meantime, nor a non-empty folder.
static enum core_err place(const struct call *call, const char *part, const char *path)
{
    struct stat st;
    if (lstat(part, &st)) return core_error_from_errno(errno);
    if (S_ISDIR(st.st_mode)) {
        if (rename(part, path) == 0) return CORE_ERR_OK;
        return errno == ENOTEMPTY || errno == ENOTDIR ? CORE_ERR_EXISTS : core_error_from_errno(errno);
    }
    if (link(part, path) == 0) return unlink(part) ? core_error_from_errno(errno) : CORE_ERR_OK;
    if (errno == EEXIST && (!output_path_is_free(call, path) || lstat(path, &st) || S_ISDIR(st.st_mode)))
        return CORE_ERR_EXISTS;
    return rename(part, path) ? core_error_from_errno(errno) : CORE_ERR_OK;
}

struct getting {
    char part[HOME_PATH_SIZE];  // received bytes
    char path[HOME_PATH_SIZE];  // where it goes
    bool own;                   // no path was given: uses the full name instead of a shortened one
};

// A folder gets its name once it is complete: after a crash or with a full disk, the rest is next to it as `part`.
static enum core_err receive_folder(const struct call *call, int fd, struct getting *g, const json_t *answer,
                                    char *trouble)
{
    char beside[HOME_PATH_SIZE + 8], folder[HOME_PATH_SIZE + 16], one[HOME_PATH_SIZE + 16 + LONG_NAME_SIZE],
        name[LONG_NAME_SIZE], called[LONG_NAME_SHORT];
    snprintf(beside, sizeof beside, "%s-XXXXXX", g->part);
    if (!mkdtemp(beside)) return core_error_from_errno(errno);
    snprintf(folder, sizeof folder, "%s/whole", beside);
    enum core_err err = pack_unfold(fd, folder, trouble);
    if (!err && find_whole(answer, folder, name)) {
        snprintf(one, sizeof one, "%s/%s", folder, name);
        if (g->own && long_name_short(name, called) && strcmp(g->path, called) == 0)
            snprintf(g->path, sizeof g->path, "%s", name);
        err = place(call, one, g->path);
    } else if (!err) {
        err = place(call, folder, g->path);
    }
    folder_remove(beside);
    return err;
}

// The whole object lies in the part.
static int finish_get(struct call *call, struct getting *g, int fd, const json_t *answer)
{
    char trouble[TROUBLE_SIZE] = "";
    enum core_err err = CORE_ERR_OK;
    if (pack_is(fd)) {
        err = receive_folder(call, fd, g, answer, trouble);
        if (!err) unlink(g->part);
    } else {
        err = fsync(fd) ? core_error_from_errno(errno) : place(call, g->part, g->path);
    }
    if (err == CORE_ERR_EXISTS) return refuse_output(call, g->path);
    if (!err) return 0;
    output_safe(trouble);
    output_error(&call->out, core_error_name(err), "'%s%s%s' cannot be written: %s%s", g->path, trouble[0] ? "/" : "",
                 trouble, core_error_text(err),
                 err == CORE_ERR_NO_SPACE ? "; free some space, then give the same command again" : "");
    return core_error_exit(err);
}

bool store_skip_name(int file, const json_t *answer)
{
    char name[PACK_NAME_SIZE];
    uint64_t at;
    return pack_only(file, name, &at) && is_whole_name(answer, name) && lseek(file, (off_t)at, SEEK_SET) >= 0;
}

// -o -, or a pipe: through a nameless file, since the pieces come in any order.
static int get_to_output(struct call *call, const char *object, int to)
{
    json_t *answer = NULL;
    if (call->out.json && to == STDOUT_FILENO) {
        output_error(&call->out, "USAGE", "with --json the answer goes to standard output; give -o a file");
        return core_error_exit(CORE_ERR_USAGE);
    }
    const int fd = input_new_file();
    if (fd < 0) {
        output_error(&call->out, "IO", "cannot make a file in ${TMPDIR:-/var/tmp}: %s", strerror(errno));
        return core_error_exit(CORE_ERR_IO);
    }
    int status = store_move(call, "store_get", json_pack("{s:s}", "object", object), fd, &answer);
    const bool named = status == 0 && store_skip_name(fd, answer);
    if (status == 0 && !named && pack_is(fd)) {
        output_error(&call->out, "USAGE", "%s is a folder; give -o PATH", object);
        status = core_error_exit(CORE_ERR_USAGE);
    } else if (status == 0 && ((!named && lseek(fd, 0, SEEK_SET)) || !input_copy(fd, to))) {
        output_error(&call->out, "IO", "cannot write it: %s", strerror(errno));
        status = core_error_exit(CORE_ERR_IO);
    }
    json_decref(answer);
    close(fd);
    return status;
}

static int get_to_device(struct call *call, const char *object, const char *path)
{
    const int to = open(path, O_WRONLY | O_CLOEXEC);
    if (to < 0) {
        output_error(&call->out, "IO", "'%s' cannot be written: %s", path, strerror(errno));
        return core_error_exit(CORE_ERR_IO);
    }
    const int status = get_to_output(call, object, to);
    close(to);
    return status;
}

// Beside the path: its name with ".part", or of one that leaves no room for that the name that the mesh would use.
static bool name_part(struct getting *g)
{
    enum { ROOM = sizeof ".part-XXXXXX" };
    char called[LONG_NAME_SHORT];
    const char *slash = strrchr(g->path, '/'), *name = slash ? slash + 1 : g->path;
    if (strlen(name) + ROOM > LONG_NAME_SIZE && !long_name_short(name, called)) return false;
    if (strlen(name) + ROOM > LONG_NAME_SIZE) name = called;
    return snprintf(g->part, sizeof g->part, "%.*s%s.part", slash ? (int)(slash + 1 - g->path) : 0, g->path, name) <
           (int)sizeof g->part;
}

static int get(struct call *call, const char *object, struct getting *g, json_t **answer)
{
    struct stat st;
    *answer = NULL;
    if (!output_path_is_free(call, g->path)) return refuse_output(call, g->path);
    if (!name_part(g)) {
        output_error(&call->out, "TOO_LARGE", "this path is too long");
        return core_error_exit(CORE_ERR_TOO_LARGE);
    }
    const int fd = open(g->part, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0666);
    if (fd < 0) {
        output_error(&call->out, "IO", "'%s' cannot be written: %s", g->part, strerror(errno));
        return 1;
    }
    int status = store_move(call, "store_get", json_pack("{s:s}", "object", object), fd, answer);
    if (status == 0) status = finish_get(call, g, fd, *answer);
    // Keeps received data for the next try, but not an empty file.
    if (status && fstat(fd, &st) == 0 && st.st_size == 0) unlink(g->part);
    close(fd);
    if (status == core_error_exit(CORE_ERR_INTERRUPTED))
        output_note(&call->out, "The part that has arrived is in %s; the same command continues the download.",
                    g->part);
    return status;
}

int store_fetch(struct call *call, const char *object, const char *path, json_t **answer)
{
    struct getting g = {0};
    snprintf(g.path, sizeof g.path, "%s", path);
    return get(call, object, &g, answer);
}

int command_store_get(struct call *call)
{
    const struct args *args = &call->args;
    const char *object = args->words[0], *slash = strrchr(object, '/');
    const char *path = args_text(args, "output", slash ? slash + 1 : object);
    json_t *answer;
    if (input_is_standard(path)) return get_to_output(call, object, STDOUT_FILENO);
    if (output_path_is_device(path)) return get_to_device(call, object, path);
    struct getting g = {.own = !args_has(args, "output")};
    snprintf(g.path, sizeof g.path, "%s", path);
    const int status = get(call, object, &g, &answer);
    if (!answer) return status;
    if (call->out.json && status == 0) {
        json_object_del(answer, "names");
        json_object_set_new(answer, "path", output_text(g.path));
        output_json(json_incref(answer));
    } else if (status == 0) {
        char size[TEXT_SIZE];
        printf("%s  %s\n", g.path, text_bytes(size, field_number(answer, "bytes", 0)));
    }
    json_decref(answer);
    return status;
}

// ---- pin, unpin, rm ----

static int change(struct call *call, const char *verb, const char *said)
{
    json_t *answer;
    int status = client_ask(call, verb, json_pack("{s:s}", "object", call->args.words[0]), CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    const bool comes = json_is_false(json_object_get(answer, "here"));  // pinned, but not on this peer yet
    printf("%.*s  %s\n", SHORT_HASH, field_text(answer, "object", ""), comes ? "pinned: this peer copies it" : said);
    const double others = field_number(answer, "wanted_by_others", 0);
    if (others == 1)
        output_note(&call->out, "It stays in the mesh: one other name or pin wants it.");
    else if (others > 0)
        output_note(&call->out, "It stays in the mesh: %.0f other names or pins want it.", others);
    json_decref(answer);
    return status;
}

int command_store_pin(struct call *call)
{
    return change(call, "store_pin", "pinned: a copy stays on this peer");
}

int command_store_unpin(struct call *call)
{
    return change(call, "store_unpin", "not pinned any longer");
}

int command_store_rm(struct call *call)
{
    return change(call, "store_rm", "let go");
}
