#include "tools/task/task_result.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/file.h"
#include "core/utf8.h"
#include "runs/task/tail.h"
#include "node/sandbox/folder.h"
#include "node/sandbox/pack.h"
#include "tools/cli/client.h"
#include "tools/cli/input.h"

enum { COPY = 1 << 16 };

int task_object_ask(struct call *call, const char *object, struct task_object *o)
{
    o->fd = input_new_file();
    if (o->fd < 0) {
        output_error(&call->out, "IO", "cannot make a file in ${TMPDIR:-/var/tmp}: %s", strerror(errno));
        return core_error_exit(CORE_ERR_IO);
    }
    int status = client_open(&o->client, call);
    if (!status) status = client_send_file(&o->client, "store_get", json_pack("{s:s}", "object", object), o->fd);
    if (status) task_object_close(o);
    return status;
}

int task_object_wait(struct task_object *o)
{
    int final = 0, status = 0;
    for (bool last = false; !status && !last;) {
        json_t *answer;
        status = client_next(&o->client, -1, &answer, &last, &final);
        json_decref(answer);
    }
    return status ? status : final;
}

void task_object_close(struct task_object *o)
{
    client_close(&o->client);
    if (o->fd >= 0) close(o->fd);
}

int task_object_fetch(struct call *call, const char *object, int *fd)
{
    struct task_object o;
    int status = task_object_ask(call, object, &o);
    if (status) return status;
    status = task_object_wait(&o);
    *fd = o.fd;
    if (!status) o.fd = -1;
    task_object_close(&o);
    return status;
}

bool task_is_over(const json_t *task)
{
    const char *state = field_text(task, "state", "");
    return strcmp(state, "done") == 0 || strcmp(state, "cancelled") == 0;
}

bool task_has_results(const json_t *task)
{
    return !task_is_over(task) || json_object_get(task, "kept");
}

const char *task_state_text(const json_t *task)
{
    const char *state = field_text(task, "state", "");
    const double halt = field_number(task, "halt", 0);
    const bool has_halted = halt > 0 && field_number(task, "failed", 0) >= halt && strcmp(state, "cancelled") == 0;
    const bool waits = (strcmp(state, "running") == 0 && field_text(task, "waiting", NULL)) ||
                       (strcmp(state, "paused") == 0 && json_array_size(json_object_get(task, "after")));
    return field_text(task, "failure", NULL) ? "failed" : has_halted ? "halted" : waits ? "waiting" : state;
}

const char *task_scratch_folder(void)
{
    const char *folder = getenv("TMPDIR");
    return folder && *folder ? folder : "/var/tmp";
}

bool task_result_has_bytes(const json_t *result)
{
    return field_text(result, "object", NULL) || field_text(result, "carried", NULL);
}

static enum core_err decode_carried(const char *digits, struct task_result *r, int *fd)
{
    const size_t size = strlen(digits) / 2;
    if (size > sizeof r->bytes || !hex_decode(r->bytes, size, digits)) return CORE_ERR_MALFORMED;
    if ((*fd = memfd_create("result", MFD_CLOEXEC)) < 0) return core_error_from_errno(errno);
    const enum core_err err = file_write_at(*fd, (struct slice){r->bytes, size}, 0);
    if (err) close(*fd);
    return err;
}

int task_result_open(struct call *call, const json_t *result, const char *beside, struct task_result *r)
{
    const char *carried = field_text(result, "carried", NULL);
    int fd;
    r->folder[0] = 0;
    r->size = 0;
    if (!task_result_has_bytes(result)) return 0;
    const enum core_err err = carried ? decode_carried(carried, r, &fd) : CORE_ERR_OK;
    if (err) output_error(&call->out, core_error_name(err), "a result cannot be read: %s", core_error_text(err));
    int status = carried ? core_error_exit(err) : task_object_fetch(call, field_text(result, "object", ""), &fd);
    if (status) return status;
    status = task_result_unpack(call, fd, beside, r);
    close(fd);
    return status;
}

static struct pack_walk walk_packed(const struct task_result *r)
{
    return pack_walk_over((struct slice){r->bytes, r->size});
}

static bool is_named(struct slice path, const char *name)
{
    return path.size == strlen(name) && memcmp(path.data, name, path.size) == 0;
}

// Gets NAME of the path "files/NAME". False: the path has another form.
static bool read_file_name(struct slice path, char name[PACK_NAME_SIZE])
{
    const size_t lead = strlen("files/"), size = path.size - lead;
    if (path.size <= lead || size >= PACK_NAME_SIZE || memcmp(path.data, "files/", lead) != 0) return false;
    memcpy(name, path.data + lead, size);
    name[size] = 0;
    return strcspn(name, "/") == size && pack_path_stays_inside(name);
}

bool task_result_open_packed(const json_t *result, struct task_result *r)
{
    const char *carried = field_text(result, "carried", NULL);
    char name[PACK_NAME_SIZE];
    struct slice path, bytes;
    if (!carried || decode_carried(carried, r, &r->fd)) return false;
    r->folder[0] = 0;
    r->size = strlen(carried) / 2;
    struct pack_walk walk = walk_packed(r);
    bool is_plain = pack_is(r->fd);
    while (is_plain && pack_next_file(&walk, &path, &bytes))
        is_plain = is_named(path, "out") || is_named(path, "err") || read_file_name(path, name);
    // The one folder is files/.
    if (is_plain && !walk.files.failed && walk.others == 1) return true;
    close(r->fd);
    return false;
}

// `r->folder` stays empty if it can't be made.
static enum core_err unpack(int fd, const char *beside, struct task_result *r)
{
    char trouble[256], inner[TASK_PATH + 8];
    r->size = 0;
    if (snprintf(r->folder, sizeof r->folder, "%s/.mycel-task-XXXXXX", beside) >= (int)sizeof r->folder ||
        !mkdtemp(r->folder)) {
        r->folder[0] = 0;
        return CORE_ERR_IO;
    }
    snprintf(inner, sizeof inner, "%s/part", r->folder);
    return pack_is(fd) ? pack_unfold(fd, inner, trouble) : CORE_ERR_MALFORMED;
}

int task_result_unpack(const struct call *call, int fd, const char *beside, struct task_result *r)
{
    const enum core_err err = unpack(fd, beside, r);
    if (!err) return 0;
    if (r->folder[0])
        output_error(&call->out, core_error_name(err), "a result cannot be written to '%s': %s", beside,
                     core_error_text(err));
    else
        output_error(&call->out, "IO", "cannot make a folder in '%s': %s", beside, strerror(errno));
    task_result_drop(r);
    return core_error_exit(err);
}

void task_result_drop(struct task_result *r)
{
    if (r->folder[0]) folder_remove(r->folder);
    if (r->size) close(r->fd);
    r->folder[0] = 0;
    r->size = 0;
}

// A hash as `b2sum -l 256` has it, so that this checks it.
void task_found_print(const json_t *found, const char *name)
{
    if (!json_is_object(found)) return;
    const char *hash = field_text(found, "hash", NULL);
    const double rows = field_number(found, "rows", 0), right = field_number(found, "right", 0),
                 unfit = field_number(found, "unfit", 0);
    char unfit_text[96] = "";
    if (unfit > 0)
        snprintf(unfit_text, sizeof unfit_text, "  (%.0f too long for the model, or refused by its template)", unfit);
    if (hash)
        printf("%s  %s\n", hash, name);
    else if (rows > 0)
        printf("%.6f  %.0f of %.0f  %s%s\n", right / rows, right, rows, name, unfit_text);
    else
        printf("%.6f  %s\n", field_number(found, "loss", 0), name);
    fflush(stdout);
}

// Where the last `lines` begin.
static long last_lines(FILE *file, unsigned lines)
{
    long at = fseek(file, 0, SEEK_END) ? 0 : ftell(file);
    for (unsigned seen = 0; at > 0; at--) {
        if (fseek(file, at - 1, SEEK_SET) || (getc(file) == '\n' && ++seen > lines)) break;
    }
    return at > 0 ? at : 0;
}

void task_result_last_words(const struct task_result *r, char out[TASK_WORDS])
{
    enum { LINES = 10 };
    char path[TASK_PATH + 16];
    snprintf(path, sizeof path, "%s/part/err", r->folder);
    FILE *file = r->folder[0] ? fopen(path, "re") : NULL;
    if (file && fseek(file, 1 - TASK_WORDS, SEEK_END)) rewind(file);  // it is shorter
    const size_t size = file ? fread(out, 1, TASK_WORDS - 1, file) : 0;
    size_t at = size;
    for (unsigned seen = 0; at > 0 && !(out[at - 1] == '\n' && ++seen > LINES);) at--;
    memmove(out, out + at, size - at);
    out[size - at] = 0;
    if (file) fclose(file);
}

void task_result_print(const struct task_result *r, bool err, unsigned lines, FILE *to)
{
    char path[TASK_PATH + 16], buffer[COPY];
    snprintf(path, sizeof path, "%s/part/%s", r->folder, err ? "err" : "out");
    FILE *file = r->folder[0] ? fopen(path, "re") : NULL;
    if (!file) return;
    if (fseek(file, lines ? last_lines(file, lines) : 0, SEEK_SET)) rewind(file);
    size_t size = 0;
    for (size_t n; (n = fread(buffer + size, 1, sizeof buffer - size, file)) > 0;) {
        size += n;
        const size_t whole = utf8_whole((struct slice){(const uint8_t *)buffer, size});
        output_written(to, buffer, whole);
        memmove(buffer, buffer + whole, size - whole);
        size -= whole;
    }
    output_written(to, buffer, size);
    fclose(file);
}

void task_result_texts(const struct task_result *r, struct task_text texts[2])
{
    char path[TASK_PATH + 16];
    struct stat st;
    for (int i = 0; i < 2; i++) {
        snprintf(path, sizeof path, "%s/part/%s", r->folder, i ? "err" : "out");
        texts[i] = (struct task_text){.fd = r->folder[0] ? open(path, O_RDONLY | O_CLOEXEC) : -1};
        if (texts[i].fd >= 0 && fstat(texts[i].fd, &st) == 0 && S_ISREG(st.st_mode))
            texts[i].size = (uint64_t)st.st_size;
    }
    struct slice name, bytes;
    for (struct pack_walk walk = walk_packed(r); pack_next_file(&walk, &name, &bytes);) {
        struct task_text *text = is_named(name, "out") ? &texts[0] : is_named(name, "err") ? &texts[1] : NULL;
        if (text && text->fd < 0 && bytes.size)
            *text = (struct task_text){dup(r->fd), (uint64_t)(bytes.data - r->bytes), bytes.size};
    }
}

void task_texts_close(const struct task_text texts[2])
{
    for (int i = 0; i < 2; i++)
        if (texts[i].fd >= 0) close(texts[i].fd);
}

// ---- files ----

size_t task_result_files(const struct task_result *r, json_t *names, size_t most)
{
    char top[TASK_PATH + 16], *const paths[] = {top, NULL};
    size_t count = 0;
    snprintf(top, sizeof top, "%s/part/files", r->folder);
    FTS *walk = r->folder[0] ? fts_open(paths, FTS_PHYSICAL | FTS_NOCHDIR, NULL) : NULL;
    for (FTSENT *e = walk ? fts_read(walk) : NULL; e && json_array_size(names) < most; e = fts_read(walk)) {
        count += e->fts_level > 0;
        if (e->fts_level > 0 && e->fts_info == FTS_F)
            json_array_append_new(names, json_string(e->fts_path + strlen(top) + 1));
    }
    if (walk) fts_close(walk);
    char name[PACK_NAME_SIZE];
    struct slice path, bytes;
    for (struct pack_walk packed = walk_packed(r); count < most && pack_next_file(&packed, &path, &bytes);) {
        if (!read_file_name(path, name)) continue;
        json_array_append_new(names, json_string(name));
        count++;
    }
    return count;
}

void task_result_left(const struct task_result *r, char out[TASK_LEFT])
{
    char path[TASK_PATH + 16];
    snprintf(path, sizeof path, "%s/part/left", r->folder);
    FILE *file = r->folder[0] ? fopen(path, "re") : NULL;
    const size_t size = file ? fread(out, 1, TASK_LEFT - 1, file) : 0;
    out[size] = '\0';
    out[strcspn(out, "\n")] = '\0';
    if (file) fclose(file);
}

// File servers often support neither links nor renaming without replacement. There, it first creates an empty file of
// that name, which only one process can do, and replaces that.
static enum core_err place_over(const char *from, const char *to)
{
    const int fd = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    if (fd < 0) return core_error_from_errno(errno);
    close(fd);
    if (rename(from, to) == 0) return CORE_ERR_OK;
    if (unlink(to) == 0 && rename(from, to) == 0) return CORE_ERR_OK;  // SFTP's own rename replaces nothing
    return core_error_from_errno(errno);
}

// A part may have changed nothing but the mode. Errors don't count, since some file systems have no modes.
static void copy_execute_bit(const char *from, const char *to)
{
    struct stat result, here;
    if (stat(from, &result) || lstat(to, &here) || !S_ISREG(here.st_mode)) return;
    if (result.st_mode & ~here.st_mode & S_IXUSR) (void)chmod(to, (here.st_mode & 0777) | (here.st_mode & 0444) >> 2);
}

static enum core_err place(const char *from, const char *to)
{
    if (link(from, to) == 0) return CORE_ERR_OK;
    enum core_err err = errno == EEXIST ? CORE_ERR_EXISTS : CORE_ERR_OK;
    if (!err && renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0) return CORE_ERR_OK;
    if (!err) err = errno == EEXIST ? CORE_ERR_EXISTS : place_over(from, to);
    if (err != CORE_ERR_EXISTS || !input_same(from, to)) return err;
    copy_execute_bit(from, to);
    return CORE_ERR_OK;
}

// A file gets its name once it is whole. False: the name is taken, or the file system has no nameless files.
static bool place_packed(const struct task_result *r, const char *to)
{
    char name[PACK_NAME_SIZE], from[32], target[TASK_PATH];
    struct slice path, bytes;
    bool is_placed = true;
    for (struct pack_walk walk = walk_packed(r); is_placed && pack_next_file(&walk, &path, &bytes);) {
        if (!read_file_name(path, name)) continue;
        const int fd = open(to, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0666);
        snprintf(from, sizeof from, "/proc/self/fd/%d", fd);
        is_placed = fd >= 0 && snprintf(target, sizeof target, "%s/%s", to, name) < (int)sizeof target &&
                    !file_write(fd, bytes) && !linkat(AT_FDCWD, from, AT_FDCWD, target, AT_SYMLINK_FOLLOW);
        if (fd >= 0) close(fd);
    }
    return is_placed;
}

static bool place_unpacked(const struct task_result *r, const char *to, char *taken, enum core_err *err)
{
    char top[TASK_PATH + 16], *const paths[] = {top, NULL};
    snprintf(top, sizeof top, "%s/part/files", r->folder);
    *err = CORE_ERR_OK;
    FTS *walk = r->folder[0] ? fts_open(paths, FTS_PHYSICAL | FTS_NOCHDIR, NULL) : NULL;
    for (FTSENT *e = walk ? fts_read(walk) : NULL; e && !*err; e = fts_read(walk)) {
        const char *inside = e->fts_path + strlen(top);
        if (!*inside || (e->fts_info != FTS_D && e->fts_info != FTS_F)) continue;
        if (snprintf(taken, TASK_PATH, "%s%s", to, inside) >= TASK_PATH) *err = CORE_ERR_TOO_LARGE;
        if (!*err && e->fts_info == FTS_F) *err = place(e->fts_accpath, taken);
        if (!*err && e->fts_info == FTS_D && mkdir(taken, 0777) && errno != EEXIST) *err = core_error_from_errno(errno);
    }
    if (walk) fts_close(walk);
    return !*err;
}

bool task_result_place(const struct task_result *r, const char *to, char *taken, enum core_err *err)
{
    struct task_result unpacked;
    if (!r->size || place_packed(r, to)) return place_unpacked(r, to, taken, err);
    snprintf(taken, TASK_PATH, "%s", to);
    *err = unpack(r->fd, to, &unpacked);
    const bool is_placed = !*err && place_unpacked(&unpacked, to, taken, err);
    task_result_drop(&unpacked);
    return is_placed;
}
