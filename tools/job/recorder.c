#include "tools/job/recorder.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/file.h"
#include "core/json_values.h"
#include "node/clock.h"
#include "sandbox/folder.h"
#include "tools/cli/client.h"

#define DRAFT   "draft"
#define RESERVE "reserve"  // It holds disk space for the last row, so that a full disk doesn't lose the job's status.

enum { CONNECT_MS = 1000, SAVE_MS = 30000, RESERVE_BYTES = 32 << 10, REGISTER_MS = 60000 };

struct recorder *recorder_new(void)
{
    static struct recorder r;
    r.log.folder = r.log.file = r.peer.fd = -1;
    return &r;
}

// ---- the record ----

// Overwrites the file `draft`, which then replaces the file `name`. False with errno.
static bool save(const struct recorder *r, const json_t *value, const char *draft, const char *name)
{
    const int folder = r->log.folder, file = openat(folder, draft, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (file < 0) return false;
    char *text = json_dumps(value, JSON_COMPACT);
    const size_t size = text ? strlen(text) : 0;
    bool is_written = text && !file_write(file, (struct slice){(uint8_t *)text, size}) && !ftruncate(file, (off_t)size);
    is_written &= close(file) == 0;
    free(text);
    return is_written && renameat(folder, draft, folder, name) == 0;
}

static void save_figures(struct recorder *r)
{
    if (!r->figures) return;
    json_object_set_new(r->figures, "curves", curves_json(&r->curves));
    (void)save(r, r->figures, DRAFT, JOB_RECORD_FIGURES);
    r->save_ms = node_clock_ms() + SAVE_MS;
}

// False with errno. The lock stays open until the process ends.
static bool create_record(struct recorder *r, const char *id)
{
    char path[PATH_MAX];
    job_records_act_as_owner(r->home);
    if (mkdir(job_record_path(path, r->home, "", ""), 0700) && errno != EEXIST) return false;
    if (mkdir(job_record_path(path, r->home, id, ""), 0700)) return false;
    r->log.folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int lock = openat(r->log.folder, JOB_RECORD_LOCK, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    const int reserve = openat(r->log.folder, RESERVE, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    const off_t room = (off_t)json_dumpb(r->row, NULL, 0, JSON_COMPACT) + RESERVE_BYTES;
    int error = lock < 0 || reserve < 0 || flock(lock, LOCK_EX) ? errno : posix_fallocate(reserve, 0, room);
    if (!error && !save(r, r->row, DRAFT, JOB_RECORD_ROW)) error = errno;
    if (reserve >= 0) close(reserve);
    if (!error) return true;
    folder_remove(path);
    close(r->log.folder);
    r->log.folder = -1;
    errno = error;
    return false;
}

void recorder_add_output(struct recorder *r, struct slice data)
{
    if (r->log.folder >= 0) {
        output_log_add(&r->log, data);
        return;
    }
    const size_t size = MIN(data.size, sizeof r->early - r->early_size);
    memcpy(r->early + r->early_size, data.data, size);
    r->early_size += size;
}

// ---- the peer ----

// The first line of a connection registers the job, and later ones renew its facts.
static void send_facts(struct recorder *r)
{
    char *text = r->peer.fd >= 0 ? json_dumps(r->facts, JSON_COMPACT) : NULL;
    if (text && control_request(&r->peer, text)) control_close(&r->peer);
    free(text);
}

static void connect_to_peer(struct recorder *r)
{
    if (control_connect(&r->peer, r->home)) r->peer = (struct control_client){.fd = -1};
    send_facts(r);
    r->connect_ms = node_clock_ms() + CONNECT_MS;
}

// NULL: there is none in that time.
static json_t *next_answer(struct recorder *r, int patience_ms)
{
    const char *line;
    enum core_err err = CORE_ERR_INTERRUPTED;
    if (r->peer.fd < 0) return NULL;
    while (err == CORE_ERR_INTERRUPTED) err = control_next_line(&r->peer, patience_ms, &line);
    if (err && err != CORE_ERR_TIMED_OUT) control_close(&r->peer);
    return err ? NULL : json_loads(line, 0, NULL);
}

bool recorder_hear_peer(struct recorder *r)
{
    bool needs_signal = false;
    const bool is_alone = r->row && r->peer.fd < 0;
    if (is_alone && node_clock_ms() >= r->connect_ms) connect_to_peer(r);
    for (json_t *answer; (answer = next_answer(r, 0)); json_decref(answer)) {
        if (!json_object_get(answer, "cancelled_by")) continue;
        snprintf(r->cancelled_by, sizeof r->cancelled_by, "%s", field_text(answer, "cancelled_by", "?"));
        output_line(r->cancelled_by);
        needs_signal |= !field_true(answer, "is_placed");
    }
    if (!r->cancelled_by[0] && is_alone && faccessat(r->log.folder, JOB_RECORD_CANCEL, F_OK, 0) == 0) {
        snprintf(r->cancelled_by, sizeof r->cancelled_by, "%s", field_text(r->row, "by", "?"));
        return true;
    }
    return needs_signal || (r->cancelled_by[0] && r->peer.fd < 0);
}

// ---- the command's notes ----

static void copy_field(json_t *to, const json_t *from, const char *key)
{
    json_object_set(to, key, json_object_get(from, key));
}

static json_t *explain_refusal(const json_t *answer)
{
    const char *message = field_text(answer, "message", "this machine's peer doesn't answer");
    if (strcmp(field_text(answer, "error", ""), core_error_name(CORE_ERR_USAGE)) == 0)
        message = "the running peer is older than 1.7; run `mycel down` and `mycel up --detach`";
    return json_pack("{s:s}", "error", message);
}

json_t *recorder_submit(struct recorder *r, const json_t *submission)
{
    snprintf(r->home, sizeof r->home, "%s", field_text(submission, "home", ""));
    r->facts = json_pack("{s:s}", "verb", "ranks_register");
    copy_field(r->facts, submission, "title");
    copy_field(r->facts, submission, "gpus");
    copy_field(r->facts, submission, "created_s");
    connect_to_peer(r);
    json_t *answer = next_answer(r, REGISTER_MS);
    const char *id = field_text(answer, "id", NULL);
    if (!id) {
        json_t *refusal = explain_refusal(answer);
        control_close(&r->peer);
        json_decref(answer);
        return refusal;
    }
    copy_field(r->facts, answer, "job_number");
    r->row =
        json_pack("{s:s, s:s, s:s, s:b, s:o, s:n, s:n, s:n, s:n, s:i, s:[], s:i}", "kind", "ranks", "id", id, "state",
                  "waiting", "own", true, "created", json_time((uint64_t)field_number(submission, "created_s", 0)),
                  "started", "ended", "status", "cause", "restarts", 0, "hosts", "host_count", 0);
    copy_field(r->row, answer, "by");
    copy_field(r->row, answer, "by_id");
    static const char *const kept[] = {"title", "gpus", "command", "folder"};
    for (size_t i = 0; i < sizeof kept / sizeof *kept; i++) copy_field(r->row, submission, kept[i]);
    if (create_record(r, id))
        output_log_add(&r->log, (struct slice){r->early, r->early_size});
    else
        json_object_set_new(answer, "error", json_sprintf("the home can't be written: %s", strerror(errno)));
    return answer;
}

static void take_start(struct recorder *r, json_t *start)
{
    if (!json_object_get(r->facts, "started_s")) {
        const uint64_t now_s = node_wall_s();
        json_object_set_new(r->facts, "started_s", json_integer((json_int_t)now_s));
        json_object_set_new(r->row, "started", json_time(now_s));
    }
    json_object_update_existing(r->row, start);
    json_object_set_new(r->row, "state", json_string("running"));
    save_figures(r);
    (void)save(r, r->row, DRAFT, JOB_RECORD_ROW);
    copy_field(r->facts, start, "gpus");
    copy_field(r->facts, start, "restarts");
    json_object_set_new(r->facts, "why", json_null());
    send_facts(r);
}

static void take_figures(struct recorder *r, const json_t *note)
{
    json_decref(r->figures);
    r->figures = json_incref(json_object_get(note, "figures"));
    json_object_del(r->figures, "absent");
    copy_field(r->row, r->figures, "progress");
    curves_add_json(&r->curves, json_object_get(note, "curves"));
    if (node_clock_ms() >= r->save_ms) save_figures(r);
}

void recorder_take_note(struct recorder *r, const json_t *note)
{
    const char *output = field_text(note, "output", NULL);
    if (!r->row) return;
    if (output) recorder_add_output(r, (struct slice){(const uint8_t *)output, strlen(output)});
    if (json_object_get(note, "start")) take_start(r, json_object_get(note, "start"));
    if (json_object_get(note, "figures")) take_figures(r, note);
    if (json_object_update(r->row, json_object_get(note, "facts")) == 0) (void)save(r, r->row, DRAFT, JOB_RECORD_ROW);
    copy_field(r->row, note, "cause");
    if (json_object_get(note, "why")) {
        copy_field(r->facts, note, "why");
        send_facts(r);
    }
}

void recorder_end(struct recorder *r, int status, const char *cause)
{
    const char *state = status ? "failed" : "done";
    if (r->log.folder < 0) return;
    if (status == JOB_CANCELLED_STATUS) state = "cancelled";
    if (cause) json_object_set_new(r->row, "cause", output_text(cause));
    json_object_update_new(r->row, json_pack("{s:s, s:i, s:o, s:I}", "state", state, "status", status, "ended",
                                             json_time(node_wall_s()), "lost_bytes", (json_int_t)r->log.lost_bytes));
    save_figures(r);
    (void)save(r, r->row, RESERVE, JOB_RECORD_ROW);
    control_close(&r->peer);
    job_records_sweep(r->home);
}
