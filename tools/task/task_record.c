#include "tools/task/task_record.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "core/check.h"
#include "core/file.h"
#include "runs/task/task.h"
#include "node/sandbox/folder.h"

enum {
    ID_DIGITS = 2 * CORE_HASH_SIZE,
    NAME_SIZE = ID_DIGITS + 1 + TASK_KEY_SIZE,
    FILE_PATH = TASK_PATH + 16,
    TOP_SIZE = TASK_PATH - NAME_SIZE - 1,
    KEPT_S = 30 * 24 * 3600,
    RECORDS_MAX = 100000,
    SWEEP_S = 600,             // least time between two searches for old records
    TEXT_MAX = 2 << 20,        // bytes of one stream of a part: its beginning and its end, ..
    LATE_TEXT_MAX = 4096,      // .. or so many, once the task has ..
    TASK_BYTES_MAX = 1 << 30,  // .. so many
    COPY = 1 << 16,
};
static const uint64_t ALL_BYTES_MAX = UINT64_C(4) << 30;

struct entry {
    char name[NAME_SIZE];
    struct timespec made;
    time_t changed_s;
    uint64_t bytes;
};

// ---- the folder of all records ----

static bool find_top(const struct call *call, char top[TOP_SIZE])
{
    const char *state = getenv("XDG_STATE_HOME"), *user = getenv("HOME");
    struct stat st;
    if (stat(call->home, &st) == 0 && st.st_uid == geteuid())
        return snprintf(top, TOP_SIZE, "%s/task-logs", call->home) < TOP_SIZE;
    if (state && state[0] == '/') return snprintf(top, TOP_SIZE, "%s/mycel-task-logs", state) < TOP_SIZE;
    return user && snprintf(top, TOP_SIZE, "%s/.local/state/mycel-task-logs", user) < TOP_SIZE;
}

static void make_folders(char *path)
{
    for (char *slash = path; (slash = strchr(slash + 1, '/'));) {
        *slash = 0;
        (void)mkdir(path, 0700);  // most exist, and an error shows at the last
        *slash = '/';
    }
}

static int by_age(const void *a, const void *b)
{
    const struct timespec x = ((const struct entry *)a)->made, y = ((const struct entry *)b)->made;
    return x.tv_sec != y.tv_sec ? (x.tv_sec > y.tv_sec) - (x.tv_sec < y.tv_sec) : (int)(x.tv_nsec - y.tv_nsec);
}

static void measure(int top, struct entry *e)
{
    static const char *const files[] = {"order", "results", "output", "total", "cancelled"};
    char path[NAME_SIZE + 16];
    struct stat st;
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        snprintf(path, sizeof path, "%s/%s", e->name, files[i]);
        if (fstatat(top, path, &st, 0)) continue;
        if (i == 0) e->made = st.st_mtim;
        e->changed_s = MAX(e->changed_s, st.st_mtim.tv_sec);
        e->bytes += (uint64_t)st.st_size;
    }
}

// Lists the records whose id begins with `id`, and of `command` unless that is NULL; the oldest first.
static size_t list_records(const char *top, const char *id, const char *command, struct entry **out)
{
    DIR *dir = opendir(top);
    size_t count = 0;
    *out = NULL;
    for (const struct dirent *d = dir ? readdir(dir) : NULL; d; d = readdir(dir)) {
        const size_t size = strlen(d->d_name);
        if (size <= ID_DIGITS || size >= NAME_SIZE || strncmp(d->d_name, id, strlen(id)) != 0) continue;
        if (command && strcmp(d->d_name + ID_DIGITS + 1, command) != 0) continue;
        *out = realloc(*out, (count + 1) * sizeof **out);
        check(*out);
        struct entry *e = &(*out)[count++];
        *e = (struct entry){0};
        memcpy(e->name, d->d_name, size);
        measure(dirfd(dir), e);
    }
    if (dir) closedir(dir);
    if (count) qsort(*out, count, sizeof **out, by_age);
    return count;
}

static char *link_of(const char *top, const char *id, char out[TASK_PATH])
{
    snprintf(out, TASK_PATH, "%s/.by-id/%.*s", top, ID_DIGITS, id);
    return out;
}

// An error only leaves the record to be searched for.
static void link_record(const char *top, const char *name)
{
    char link[TASK_PATH], target[NAME_SIZE + sizeof "../"];
    snprintf(target, sizeof target, "../%s", name);
    make_folders(link_of(top, name, link));
    if (access(link, F_OK) == 0) return;  // another command may be using it
    (void)unlink(link);
    (void)!symlink(target, link);
}

// False: no record's id begins with `id`, or several do.
static bool find_record(const char *top, const char *id, char folder[TASK_PATH])
{
    struct core_hash whole;
    struct entry *entries;
    if (hex_decode(whole.bytes, CORE_HASH_SIZE, id) && access(link_of(top, id, folder), F_OK) == 0) return true;
    const bool is_found = list_records(top, id, NULL, &entries) == 1;
    if (is_found) {
        snprintf(folder, TASK_PATH, "%s/%s", top, entries[0].name);
        link_record(top, entries[0].name);
    }
    free(entries);
    return is_found;
}

// A search looks at every record, so a file's time tells when the last one was.
static bool is_sweep_due(const char *top)
{
    char path[TASK_PATH];
    struct stat st;
    snprintf(path, sizeof path, "%s/.swept", top);
    if (stat(path, &st) == 0 && llabs(time(NULL) - st.st_mtim.tv_sec) < SWEEP_S) return false;
    const int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd >= 0) close(fd);
    return true;
}

static void remove_old_records(const char *top)
{
    char path[TASK_PATH];
    struct entry *entries;
    if (!is_sweep_due(top)) return;
    const size_t count = list_records(top, "", NULL, &entries);
    uint64_t bytes = 0;
    for (size_t i = count; i-- > 0;) {
        const bool is_being_made = !entries[i].changed_s;
        bytes += entries[i].bytes;
        if (count - i < RECORDS_MAX &&
            (is_being_made || (bytes <= ALL_BYTES_MAX && entries[i].changed_s + KEPT_S > time(NULL))))
            continue;
        (void)unlink(link_of(top, entries[i].name, path));
        snprintf(path, sizeof path, "%s/%s", top, entries[i].name);
        folder_remove(path);
    }
    free(entries);
}

json_t *task_records_of(const struct call *call, const char *command)
{
    char top[TOP_SIZE];
    struct entry *entries = NULL;
    json_t *ids = json_array();
    const size_t count = find_top(call, top) ? list_records(top, "", command, &entries) : 0;
    for (size_t i = 0; i < count; i++) json_array_append_new(ids, json_stringn(entries[i].name, ID_DIGITS));
    free(entries);
    return ids;
}

// ---- one record ----

static const char *path_of(const struct task_record *r, const char *file, char out[FILE_PATH])
{
    snprintf(out, FILE_PATH, "%s/%s", r->folder, file);
    return out;
}

static bool open_files(struct task_record *r)
{
    char path[FILE_PATH];
    r->output = open(path_of(r, "output", path), O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    r->writing = fopen(path_of(r, "results", path), "ae");
    r->reading = fopen(path, "re");
    r->results = json_array();
    if (r->output >= 0 && r->writing && r->reading) return true;
    const int error = errno;
    task_record_close(r);
    errno = error;
    return false;
}

bool task_record_open(const struct call *call, const char *id, struct task_record *r)
{
    char top[TOP_SIZE], path[FILE_PATH];
    *r = (struct task_record){0};
    if (!find_top(call, top) || !find_record(top, id, r->folder)) return false;
    r->order = json_load_file(path_of(r, "order", path), 0, NULL);
    return r->order && open_files(r);
}

static void report_trouble(const struct call *call, struct task_record *r)
{
    if (!r->broken)
        output_note(&call->out, "Output and results aren't kept for 'task logs' and --resume: '%s': %s", r->folder,
                    strerror(errno));
    r->broken = true;
}

void task_record_begin(const struct call *call, const char *id, const char *command, json_t *order, bool is_new,
                       struct task_record *r)
{
    char top[TOP_SIZE], path[FILE_PATH];
    if ((!is_new && task_record_open(call, id, r)) || !find_top(call, top)) return;
    remove_old_records(top);
    snprintf(r->folder, sizeof r->folder, "%s/%.*s-%s", top, ID_DIGITS, id, command ? command : "");
    path_of(r, "order", path);
    make_folders(path);
    r->order = json_dump_file(order, path, JSON_COMPACT) == 0 ? json_incref(order) : NULL;
    if (!r->order || !open_files(r)) report_trouble(call, r);
    if (r->order) link_record(top, strrchr(r->folder, '/') + 1);
}

void task_record_close(struct task_record *r)
{
    if (!r->order) return;
    if (r->reading) fclose(r->reading);
    if (r->writing) fclose(r->writing);
    if (r->output >= 0) close(r->output);
    json_decref(r->order);
    json_decref(r->results);
    r->order = r->results = NULL;
}

// ---- results ----

static bool copy_text(int to, int from, uint64_t at, uint64_t size)
{
    uint8_t buffer[COPY];
    for (const uint64_t end = at + size; at < end; at += COPY) {
        const struct slice piece = {buffer, (size_t)MIN(end - at, COPY)};
        if (file_read_at(from, buffer, piece.size, at) || file_write(to, piece)) return false;
    }
    return true;
}

// Appends a stream, and describes its place in `line`.
static bool add_text(struct task_record *r, struct task_text text, json_t *line)
{
    const off_t at = text.size ? lseek(r->output, 0, SEEK_END) : 0;
    const uint64_t most = at > TASK_BYTES_MAX ? LATE_TEXT_MAX : TEXT_MAX, half = most / 2;
    bool good = copy_text(r->output, text.fd, text.at, text.size > most ? half : text.size);
    if (good && text.size > most) {
        good = dprintf(r->output, "\n[mycel: %llu bytes weren't kept]\n", (unsigned long long)(text.size - most)) > 0 &&
               copy_text(r->output, text.fd, text.at + text.size - half, half);
        json_object_set_new(line, "cut", json_true());
        r->cut = true;
    }
    const off_t size = text.size ? lseek(r->output, 0, SEEK_END) - at : 0;
    json_array_append_new(json_object_get(line, "texts"), json_pack("[I, I]", (json_int_t)at, (json_int_t)size));
    return good;
}

void task_record_add(const struct call *call, struct task_record *r, const json_t *result,
                     const struct task_text texts[2], json_t *files, const char *folder)
{
    if (!r->order) return;
    json_t *line = json_deep_copy(result);
    json_object_set_new(line, "texts", json_array());
    if (json_array_size(files)) json_object_update_new(line, json_pack("{s:O, s:s}", "files", files, "folder", folder));
    // Without room for its output, the part is still known to have ended.
    if (!add_text(r, texts[0], line) || !add_text(r, texts[1], line)) {
        report_trouble(call, r);
        json_object_update_new(line, json_pack("{s:[], s:b}", "texts", "cut", true));
    }
    // The line begins with a newline too, so that half a line of a killed command spoils no other.
    char *text = json_dumps(line, JSON_COMPACT);
    if (!text || fprintf(r->writing, "\n%s\n", text) < 0 || fflush(r->writing)) report_trouble(call, r);
    free(text);
    json_decref(line);
}

static void read_new_results(struct task_record *r)
{
    char *text = NULL;
    size_t room = 0;
    clearerr(r->reading);
    for (ssize_t size; (size = getline(&text, &room, r->reading)) > 0;) {
        if (text[size - 1] != '\n') {  // it is being written
            (void)fseek(r->reading, -size, SEEK_CUR);
            break;
        }
        json_t *line = size > 1 ? json_loads(text, 0, NULL) : NULL;
        const double part = field_number(line, "part", -1);
        const bool is_result = part >= 0 && part < TASK_PARTS_MAX;
        while (is_result && json_array_size(r->results) <= (size_t)part) json_array_append_new(r->results, json_null());
        if (is_result) json_array_set(r->results, (size_t)part, line);
        json_decref(line);
    }
    free(text);
}

const json_t *task_record_result(struct task_record *r, uint64_t part)
{
    if (r->order && !json_is_object(json_array_get(r->results, part))) read_new_results(r);
    const json_t *result = json_array_get(r->results, part);
    return json_is_object(result) ? result : NULL;
}

void task_record_texts(const struct task_record *r, const json_t *result, struct task_text texts[2])
{
    for (size_t i = 0; i < 2; i++) {
        const json_t *place = json_array_get(json_object_get(result, "texts"), i);
        texts[i] = (struct task_text){r->output, (uint64_t)json_integer_value(json_array_get(place, 0)),
                                      (uint64_t)json_integer_value(json_array_get(place, 1))};
    }
}

void task_record_add_total(const struct call *call, struct task_record *r, struct slice text)
{
    char path[FILE_PATH];
    if (!r->order) return;
    const int fd = open(path_of(r, "total", path), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0 || file_write(fd, text) || dprintf(fd, "\n") < 0) {
        report_trouble(call, r);
        (void)unlink(path);
    }
    if (fd >= 0) close(fd);
}

bool task_record_total(const struct task_record *r, struct task_text *text)
{
    char path[FILE_PATH];
    struct stat st;
    if (!r->order || stat(path_of(r, "total", path), &st)) return false;
    *text = (struct task_text){.fd = open(path, O_RDONLY | O_CLOEXEC), .size = (uint64_t)st.st_size};
    return text->fd >= 0;
}

FILE *task_record_cancelled(const struct task_record *r, const char *mode)
{
    char path[FILE_PATH];
    return r->order ? fopen(path_of(r, "cancelled", path), mode) : NULL;
}

void task_record_outdate(const struct task_record *r)
{
    char path[FILE_PATH];
    const int fd = r->order ? open(path_of(r, "outdated", path), O_WRONLY | O_CREAT | O_CLOEXEC, 0600) : -1;
    if (fd >= 0) close(fd);
}

bool task_record_is_outdated(const struct task_record *r)
{
    char path[FILE_PATH];
    return r->order && access(path_of(r, "outdated", path), F_OK) == 0;
}

void task_record_end(const struct task_record *r, const json_t *task)
{
    char path[FILE_PATH];
    if (r->order) (void)json_dump_file(task, path_of(r, "end", path), JSON_COMPACT);  // else the peer is asked again
}

json_t *task_record_ended(const struct task_record *r)
{
    char path[FILE_PATH];
    return r->order ? json_load_file(path_of(r, "end", path), 0, NULL) : NULL;
}

void task_record_cancel(const struct task_record *r, const json_t *task)
{
    char path[FILE_PATH];
    if (r->order) (void)json_dump_file(task, path_of(r, "cancel", path), JSON_COMPACT);  // else the peer is asked again
}

json_t *task_record_last_state(const struct task_record *r)
{
    char path[FILE_PATH];
    json_t *task = task_record_ended(r);
    return task || !r->order ? task : json_load_file(path_of(r, "cancel", path), 0, NULL);
}
