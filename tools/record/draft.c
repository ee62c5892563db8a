#include "tools/record/draft.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/file.h"
#include "node/clock.h"
#include "node/sandbox/folder.h"
#include "tools/cli/client.h"
#include "tools/cli/output_path.h"
#include "tools/store/piped.h"

#define DRAFT  ".draft"
#define COMMIT ".commit"
enum { SUM_DIGITS = 2 * RECORD_SUM_SIZE, DEPTH_MAX = 10 };

static int cannot_write(const struct record_draft *d, const char *path)
{
    const enum core_err err = core_error_from_errno(errno);
    output_error(&d->call->out, core_error_name(err), "cannot write %s: %s", path, strerror(errno));
    return core_error_exit(err);
}

bool record_folder_job(const char *folder, char id[2 * CORE_HASH_SIZE + 1])
{
    char path[PATH_MAX], line[RECORD_LOG_NAME];
    if (snprintf(path, sizeof path, "%s/" RECORD_CHECKPOINT, folder) >= (int)sizeof path) return false;
    const int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    const ssize_t size = file >= 0 ? read(file, line, sizeof line - 1) : 0;
    if (file >= 0) close(file);
    line[size > 0 ? size : 0] = '\0';
    const bool is_record = strncmp(line, "mycel/", 6) == 0;
    snprintf(id, 2 * CORE_HASH_SIZE + 1, "%s", is_record ? line + 6 : "");
    return is_record;
}

static int name_folder(struct record_draft *d, struct call *call, const char *folder)
{
    size_t length = strlen(folder);
    while (length > 1 && folder[length - 1] == '/') length--;
    *d = (struct record_draft){.call = call, .lock = -1};
    errno = ENAMETOOLONG;
    if (length >= sizeof d->folder) return cannot_write(d, folder);
    memcpy(d->folder, folder, length);
    return 0;
}

static void discard(struct record_draft *d)
{
    if (d->path[0]) folder_remove(d->path);
    d->path[0] = 0;
}

void record_draft_close(struct record_draft *d)
{
    discard(d);
    if (d->lock >= 0) close(d->lock);
    d->lock = -1;
}

// ---- a new record ----

static int refuse_occupied(const struct record_draft *d, const char *flag)
{
    char old[2 * CORE_HASH_SIZE + 1];
    if (output_path_is_empty(d->folder)) return 0;
    if (!output_path_is_free(d->call, d->folder) && strcmp(flag, "-o") == 0)
        return output_path_refuse(d->call, d->folder, "");
    if (!output_path_is_free(d->call, d->folder))
        output_error(&d->call->out, "EXISTS", "'%s' exists; add --replace, or give another %s DIR", d->folder, flag);
    else if (!record_folder_job(d->folder, old))
        output_error(&d->call->out, "EXISTS",
                     "'%s' isn't a record, and --replace only removes records; give another %s DIR", d->folder, flag);
    else
        return 0;
    return core_error_exit(CORE_ERR_EXISTS);
}

int record_draft_open(struct record_draft *d, struct call *call, const char *folder, const char *flag)
{
    int status = name_folder(d, call, folder);
    if (!status) status = refuse_occupied(d, flag);
    if (status) return status;
    snprintf(d->path, sizeof d->path, "%s.part-XXXXXX", d->folder);
    if (mkdtemp(d->path)) return 0;
    d->path[0] = 0;
    return cannot_write(d, d->folder);
}

int record_draft_publish(struct record_draft *d)
{
    char old[2 * CORE_HASH_SIZE + 1];
    const mode_t mask = umask(0);
    umask(mask);
    if (args_has(&d->call->args, "replace") && record_folder_job(d->folder, old)) folder_remove(d->folder);
    if (chmod(d->path, 0777 & ~mask) || rename(d->path, d->folder)) return cannot_write(d, d->folder);
    d->path[0] = 0;
    return 0;
}

// ---- a change ----

// Links aren't followed: the record may be a stranger's.
static int open_inner(int folder, const char *name)
{
    return openat(folder, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

// A tile NAME or NAME.p/WIDTH replaces the narrower ones in NAME.p, which holds only files.
static void remove_narrower_tiles(int folder, const char *name)
{
    char partial[NAME_MAX + 3];
    const char *suffix = strstr(name, ".p");
    snprintf(partial, sizeof partial, "%s%s", name, suffix ? "" : ".p");
    const int inner = open_inner(folder, partial);
    DIR *list = inner >= 0 ? fdopendir(inner) : NULL;
    for (const char *entry; list && (entry = folder_next(list));) (void)unlinkat(inner, entry, 0);
    if (list) closedir(list);
    (void)unlinkat(folder, partial, AT_REMOVEDIR);
}

static bool move_entries(int from, int to, bool are_tiles, int depth);

static bool move_entry(int from, int to, const char *name, bool is_tile, int depth)
{
    const int inner = open_inner(from, name);
    if (is_tile && (inner < 0 || strstr(name, ".p"))) remove_narrower_tiles(to, name);
    if (renameat(from, name, to, name) == 0) {
        if (inner >= 0) close(inner);
        return true;
    }
    if (inner < 0) return false;
    const int target = depth < DEPTH_MAX ? open_inner(to, name) : -1;
    const bool moved = target >= 0 && move_entries(inner, target, is_tile || strcmp(name, "tile") == 0, depth + 1);
    if (target >= 0) close(target);
    close(inner);
    return moved && unlinkat(from, name, AT_REMOVEDIR) == 0;
}

// False, with errno.
static bool move_entries(int from, int to, bool are_tiles, int depth)
{
    const int own = open_inner(from, ".");
    DIR *list = own >= 0 ? fdopendir(own) : NULL;
    bool moved = list;
    for (const char *name; moved && (name = folder_next(list));)
        if (depth || strcmp(name, RECORD_SUMS)) moved = move_entry(from, to, name, are_tiles, depth);
    if (list) closedir(list);
    return moved;
}

static int complete_commit(const struct record_draft *d)
{
    const int folder = open(d->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0) return cannot_write(d, d->folder);
    const int commit = open_inner(folder, COMMIT);
    bool done = commit < 0;
    if (!done) {
        (void)flock(folder, LOCK_EX);
        done = move_entries(commit, folder, false, 0) &&
               (renameat(commit, RECORD_SUMS, folder, RECORD_SUMS) == 0 || errno == ENOENT) &&
               unlinkat(folder, COMMIT, AT_REMOVEDIR) == 0;
    }
    const int status = done ? 0 : cannot_write(d, d->folder);
    if (commit >= 0) close(commit);
    close(folder);
    return status;
}

bool record_draft_is_pending(const char *folder)
{
    char path[PATH_MAX];
    return snprintf(path, sizeof path, "%s/" COMMIT, folder) < (int)sizeof path && access(path, F_OK) == 0;
}

int record_draft_lock(struct record_draft *d, struct call *call, const char *folder)
{
    char path[PATH_MAX];
    const int status = name_folder(d, call, folder);
    if (status) return status;
    // A folder that isn't empty is never replaced by a rename, so its lock lasts.
    snprintf(path, sizeof path, "%s/tile", d->folder);
    if ((mkdir(d->folder, 0777) && errno != EEXIST) || (mkdir(path, 0777) && errno != EEXIST))
        return cannot_write(d, d->folder);
    d->lock = open_inner(AT_FDCWD, path);
    if (d->lock < 0 || (mkdirat(d->lock, "0", 0777) && errno != EEXIST)) return cannot_write(d, path);
    if (flock(d->lock, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) return complete_commit(d);
    output_error(&call->out, "IN_USE", "another command writes to %s; wait for it, or stop it", d->folder);
    return core_error_exit(CORE_ERR_IN_USE);
}

int record_draft_begin(struct record_draft *d)
{
    snprintf(d->path, sizeof d->path, "%s/" DRAFT, d->folder);
    folder_remove(d->path);
    return mkdir(d->path, 0777) ? cannot_write(d, d->path) : 0;
}

// Only the draft's own files are synced: others may write much to the same disk. False, with errno.
static bool sync_entry(int folder, const char *name)
{
    const int fd = openat(folder, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    bool synced = fd >= 0 && (fsync(fd) == 0 || errno == EINVAL);
    DIR *list = synced ? fdopendir(fd) : NULL;
    for (const char *inner; synced && list && (inner = folder_next(list));) synced = sync_entry(fd, inner);
    if (list)
        closedir(list);
    else if (fd >= 0)
        close(fd);
    return synced;
}

int record_draft_commit(struct record_draft *d)
{
    char commit[PATH_MAX];
    snprintf(commit, sizeof commit, "%s/" COMMIT, d->folder);
    if (!sync_entry(AT_FDCWD, d->path) || rename(d->path, commit)) return cannot_write(d, d->folder);
    d->path[0] = 0;
    const int folder = open(d->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder >= 0) (void)fsync(folder);
    if (folder >= 0) close(folder);
    return complete_commit(d);
}

// ---- files ----

// -1, with errno.
static int open_file(const struct record_draft *d, const char *name, int flags)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", d->path, name);
    for (char *at = path + strlen(d->path) + 1; (at = strchr(at, '/')); *at++ = '/') {
        *at = '\0';
        if (mkdir(path, 0777) && errno != EEXIST) return -1;
    }
    return open(path, O_CREAT | O_CLOEXEC | flags, 0666);
}

struct receiving {
    struct record_draft *draft;
    void (*report)(const struct record_draft *d, const json_t *about);
    uint64_t began_ms;
    bool has_log;
};

static int begin_file(void *context, const char *name, int *file)
{
    struct receiving *r = context;
    const size_t length = strlen(name);
    const bool odd = !length || length >= RECORD_FILE_NAME || name[0] == '/' || strstr(name, "..") ||
                     strspn(name, "abcdefghijklmnopqrstuvwxyzSHAUM0123456789./") != length;
    if (odd) {
        output_error(&r->draft->call->out, "MALFORMED",
                     "the daemon sent an invalid file name; is another version running there?");
        return core_error_exit(CORE_ERR_MALFORMED);
    }
    r->has_log |= strncmp(name, "objects/", 8) == 0;
    if (!r->has_log) r->draft->log_s = (double)(node_clock_ms() - r->began_ms) / 1000;
    *file = open_file(r->draft, name, O_WRONLY | O_EXCL);
    return *file < 0 ? cannot_write(r->draft, r->draft->path) : 0;
}

static void pass_report(void *context, const json_t *about)
{
    const struct receiving *r = context;
    if (r->report) r->report(r->draft, about);
}

int record_draft_receive(struct record_draft *d, const char *verb, json_t *fields,
                         void (*report)(const struct record_draft *d, const json_t *about), json_t **answer)
{
    struct client c;
    bool whole = false;
    int ends[2], final = 0, status = client_open(&c, d->call);
    *answer = NULL;
    if (!status && pipe2(ends, O_CLOEXEC)) status = cannot_write(d, d->folder);
    if (status) {
        json_decref(fields);
        client_close(&c);
        return status;
    }
    struct receiving receiving = {.draft = d, .report = report, .began_ms = node_clock_ms()};
    status = client_send_file(&c, verb, fields, ends[1]);
    close(ends[1]);
    const struct piped to = {.begin = begin_file, .report = pass_report, .context = &receiving};
    if (!status) status = piped_take(&d->call->out, ends[0], &to, &whole);
    close(ends[0]);
    for (bool last = false; !status && !last;) {
        json_decref(*answer);
        status = client_next(&c, -1, answer, &last, &final);
    }
    client_close(&c);
    if (status || final) return status ? status : final;
    return whole ? 0 : core_error_exit(CORE_ERR_INTERRUPTED);
}

static enum core_err begin_added(void *context, const char *name)
{
    struct record_draft_sink *a = context;
    if (a->file >= 0) close(a->file);
    a->file = open_file(a->draft, name, O_WRONLY | (strcmp(name, RECORD_SUMS) ? O_EXCL : O_APPEND));
    return a->file < 0 ? core_error_from_errno(errno) : CORE_ERR_OK;
}

static enum core_err write_added(void *context, const void *bytes, size_t size)
{
    return file_write(((const struct record_draft_sink *)context)->file, (struct slice){bytes, size});
}

void record_draft_sink_open(struct record_draft_sink *s, const struct record_draft *d)
{
    *s = (struct record_draft_sink){{begin_added, write_added, s}, d, -1};
}

void record_draft_sink_close(struct record_draft_sink *s)
{
    if (s->file >= 0) close(s->file);
    s->file = -1;
}

int record_draft_add_object(struct record_draft *d, const struct core_hash *root, const struct slice *parts,
                            uint32_t count)
{
    char name[RECORD_FILE_NAME], path[PATH_MAX];
    record_object_name(root, false, name);
    snprintf(path, sizeof path, "%s/%s", d->path, name);
    if (access(path, F_OK) == 0) return 0;
    struct record_draft_sink sink;
    record_draft_sink_open(&sink, d);
    struct record_writer w = {.sink = &sink.sink};
    const enum core_err err = record_write_end(&w, record_write_object(&w, root, parts, count));
    record_draft_sink_close(&sink);
    if (err) output_error(&d->call->out, core_error_name(err), "cannot write %s: %s", path, core_error_text(err));
    return core_error_exit(err);
}

static FILE *open_sums(const struct record_draft *d, int flags, const char *mode)
{
    const int fd = open_file(d, RECORD_SUMS, flags);
    FILE *file = fd >= 0 ? fdopen(fd, mode) : NULL;
    if (!file && fd >= 0) close(fd);
    return file;
}

static int close_sums(const struct record_draft *d, FILE *sums)
{
    const bool failed = ferror(sums);
    return fclose(sums) || failed ? cannot_write(d, d->path) : 0;
}

int record_draft_keep_files(struct record_draft *d, const struct record_folder *old, const char *prefix,
                            const struct record_folder *own)
{
    FILE *sums = open_sums(d, O_WRONLY | O_APPEND, "a");
    if (!sums) return cannot_write(d, d->path);
    for (const struct record_sum *s = old->sums; s < old->sums + old->sum_count; s++) {
        char hex[SUM_DIGITS + 1];
        if (s->is_archived || strncmp(s->name, prefix, strlen(prefix))) continue;
        if (own && record_folder_lists(own, s->name)) continue;
        hex_encode(hex, s->sum, sizeof s->sum);
        fprintf(sums, "%s  %s\n", hex, s->name);
    }
    return close_sums(d, sums);
}

int record_draft_set_checkpoint(struct record_draft *d, struct slice note)
{
    uint8_t sum[RECORD_SUM_SIZE];
    char line[SUM_DIGITS + RECORD_FILE_NAME + 4];
    const int file = open_file(d, RECORD_CHECKPOINT, O_WRONLY | O_TRUNC);
    const bool written = file >= 0 && !file_write(file, note);
    if (file >= 0) close(file);
    FILE *sums = written ? open_sums(d, O_RDWR, "r+") : NULL;
    if (!sums) return cannot_write(d, d->path);
    crypto_hash_sha256(sum, note.data, note.size);
    for (long at = 0; fgets(line, sizeof line, sums); at = ftell(sums)) {
        if (strlen(line) <= SUM_DIGITS || strcmp(line + SUM_DIGITS, "  " RECORD_CHECKPOINT "\n") != 0) continue;
        hex_encode(line, sum, sizeof sum);
        if (fseek(sums, at, SEEK_SET) == 0) fputs(line, sums);
        break;
    }
    return close_sums(d, sums);
}
