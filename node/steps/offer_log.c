// The log of an offer (offers.h): an entry for each member and piece of code, with its counters. The file is signed and
// replaced whole, by a thread of its own: at once for a new entry, and once a second while counters change. Quotas
// bound its size.
//
//   an entry   LOG_WRITING -> LOG_SYNCED, or LOG_FAILED -> LOG_WRITING with its code's next step
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/json_values.h"
#include "core/text.h"
#include "node/clock.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/steps/stepping.h"

enum {
    STORED_MAX = 256 << 20,  // bytes of one member's code
    LOG_MAX = 1 << 30,
    FILE_NAME = 128,
    SIGNATURE_LINE = 2 * CORE_SIG_SIZE + 1,
    NO_ENTRY = UINT32_MAX,
};

static const char domain[] = "mycel offer log v1";

struct entry {
    struct core_id member;
    char name[64];          // that it had then
    struct core_hash code;  // the hash of its parts' hashes
    struct core_hash parts[OFFER_CODE_PARTS];
    uint32_t part_count;
    enum log_state state;
    uint64_t first_s, last_s, calls, bytes;
    uint64_t stored;  // bytes of the parts that no earlier entry has
};

struct offer_log {
    struct offer_log *next;
    struct stepping *all;
    char name[OFFER_NAME_SIZE];
    struct entry *entries;
    uint32_t count, room, writes;  // writes: jobs under way
    bool unsaved, is_damaged;
};

static const struct home *home_of(const struct offer_log *log)
{
    return &log->all->parts->rt->home;
}

// Of the log itself, without a part.
static const char *file_of(const struct offer_log *log, const struct core_hash *part, char out[FILE_NAME])
{
    char hex[2 * CORE_HASH_SIZE + 1] = "";
    if (part) hex_encode(hex, part->bytes, CORE_HASH_SIZE);
    snprintf(out, FILE_NAME, "offers/%s/%s%s", log->name, part ? "code/" : "log", hex);
    return out;
}

// NULL: no memory.
static struct entry *entry_add(struct offer_log *log)
{
    if (log->count == log->room) {
        struct entry *grown = realloc(log->entries, (2 * (size_t)log->room + 8) * sizeof *grown);
        if (!grown) return NULL;
        log->entries = grown;
        log->room = 2 * log->room + 8;
    }
    return memset(&log->entries[log->count++], 0, sizeof *log->entries);
}

// ---- the file ----

static json_t *entry_json(const struct entry *e, bool for_disk)
{
    json_t *parts = json_array();
    for (uint32_t i = 0; i < e->part_count; i++) json_array_append_new(parts, json_hash(&e->parts[i]));
    json_t *first = for_disk ? json_integer((json_int_t)e->first_s) : json_time(e->first_s);
    json_t *last = for_disk ? json_integer((json_int_t)e->last_s) : json_time(e->last_s);
    return json_pack("{s:s, s:o, s:o, s:o, s:o, s:o, s:I, s:I, s:I}", "member", e->name, "member_id",
                     json_id(&e->member), "code", json_hash(&e->code), "parts", parts, "first", first, "last", last,
                     "calls", (json_int_t)e->calls, "bytes", (json_int_t)e->bytes, "stored", (json_int_t)e->stored);
}

// NULL: no memory.
static json_t *log_json(const struct offer_log *log, bool for_disk)
{
    json_t *entries = json_array();
    bool whole = true;
    for (uint32_t i = 0; i < log->count; i++)
        whole &= !json_array_append_new(entries, entry_json(&log->entries[i], for_disk));
    if (!whole) json_decref(entries);
    return json_pack("{s:s, s:o, s:o}", "name", log->name, "holder_id", json_id(&log->all->parts->self->key.id),
                     "entries", whole ? entries : NULL);
}

// Any thread.
static enum core_err write_signed(const struct offer_log *log, const json_t *content)
{
    char file[FILE_NAME], line[SIGNATURE_LINE + 2] = "\n";
    char *text = content ? json_dumps(content, JSON_COMPACT) : NULL;
    if (!text) return CORE_ERR_NO_MEMORY;
    const struct core_sig signature = sign_make(&log->all->parts->self->key, domain, text, strlen(text));
    hex_encode(line + 1, signature.bytes, sizeof signature.bytes);
    line[SIGNATURE_LINE] = '\n';
    const struct slice pieces[] = {{(const uint8_t *)text, strlen(text)}, {(const uint8_t *)line, SIGNATURE_LINE + 1}};
    const enum core_err err = home_write_parts(home_of(log), file_of(log, NULL, file), pieces, 2);
    free(text);
    return err;
}

static bool read_hex(const json_t *text, void *out)
{
    return json_is_string(text) && hex_decode(out, CORE_HASH_SIZE, json_string_value(text));
}

static bool read_entry(struct offer_log *log, json_t *row)
{
    struct entry *e = entry_add(log);
    json_t *member, *code, *parts;
    json_int_t first, last, calls, bytes, stored;
    const char *name;
    if (!e || json_unpack(row, "{s:s, s:o, s:o, s:o, s:I, s:I, s:I, s:I, s:I}", "member", &name, "member_id", &member,
                          "code", &code, "parts", &parts, "first", &first, "last", &last, "calls", &calls, "bytes",
                          &bytes, "stored", &stored))
        return false;
    *e = (struct entry){.first_s = (uint64_t)first,
                        .last_s = (uint64_t)last,
                        .calls = (uint64_t)calls,
                        .bytes = (uint64_t)bytes,
                        .stored = (uint64_t)stored,
                        .state = calls ? LOG_SYNCED : LOG_FAILED};  // its parts may be lacking
    snprintf(e->name, sizeof e->name, "%s", name);
    while (e->part_count < OFFER_CODE_PARTS && read_hex(json_array_get(parts, e->part_count), &e->parts[e->part_count]))
        e->part_count++;
    return e->part_count && read_hex(member, &e->member) && read_hex(code, &e->code);
}

// False: the file isn't this peer's log of this name.
static bool load(struct offer_log *log)
{
    char file[FILE_NAME];
    struct core_sig signature;
    uint8_t *text;
    size_t size;
    log->count = 0;
    const enum core_err err = home_read(home_of(log), file_of(log, NULL, file), LOG_MAX, &text, &size);
    if (err) return err == CORE_ERR_NOT_FOUND;
    const size_t line = size > SIGNATURE_LINE ? size - SIGNATURE_LINE - 1 : 0;
    if (line) text[size - 1] = 0;
    const bool is_signed = line && hex_decode(signature.bytes, sizeof signature.bytes, (const char *)text + line + 1) &&
                           sign_valid(&log->all->parts->self->key.id, domain, text, line, &signature);
    json_t *content = is_signed ? json_loadb((const char *)text, line, 0, NULL) : NULL;
    const json_t *entries = json_object_get(content, "entries");
    const char *name = json_string_value(json_object_get(content, "name"));
    bool valid = name && strcmp(name, log->name) == 0;
    for (size_t i = 0; valid && i < json_array_size(entries); i++) valid = read_entry(log, json_array_get(entries, i));
    json_decref(content);
    free(text);
    return valid;
}

struct offer_log *offer_log_open(struct stepping *all, const char *name, bool anew)
{
    struct offer_log *log = all->offers.logs;
    while (log && strcmp(log->name, name) != 0) log = log->next;
    if (log && (!(anew || log->is_damaged) || log->unsaved || log->writes)) return log;
    if (!log) {
        if (!(log = malloc(sizeof *log))) return NULL;
        *log = (struct offer_log){.next = all->offers.logs, .all = all};
        snprintf(log->name, sizeof log->name, "%s", name);
        all->offers.logs = log;
    }
    log->is_damaged = !load(log);
    return log;
}

bool offer_log_is_damaged(const struct offer_log *log)
{
    return log->is_damaged;
}

// ---- writing ----

struct saving {
    struct worker_job job;
    struct offer_log *log;
    json_t *content;
    uint32_t entry;           // that is new, or NO_ENTRY
    struct logged_code code;  // its parts, which lie in ..
    uint8_t bytes[];
};

static void save_run(struct worker_job *job, struct worker *w)
{
    const struct saving *j = (const struct saving *)job;
    char file[FILE_NAME];
    (void)w;
    for (uint32_t i = 0; i < j->code.count && !job->err; i++)
        if (!home_has(home_of(j->log), file_of(j->log, &j->code.hashes[i], file)))
            job->err = home_write(home_of(j->log), file, j->code.parts[i]);
    if (!job->err) job->err = write_signed(j->log, j->content);
}

static void save_done(struct worker_job *job)
{
    struct saving *j = (struct saving *)job;
    struct offer_log *log = j->log;
    log->writes--;
    log->unsaved |= job->err != CORE_ERR_OK;
    if (j->entry != NO_ENTRY) log->entries[j->entry].state = job->err ? LOG_FAILED : LOG_SYNCED;
    if (job->err && job->err != CORE_ERR_INTERRUPTED)
        runtime_disk_failed(log->all->parts->rt, job->err, "an offer's log");
    log->all->unsettled = true;
    json_decref(j->content);
    free(j);
}

static bool save(struct offer_log *log, uint32_t entry, const struct logged_code *code)
{
    struct worker *writer = &log->all->offers.writer;
    size_t size = 0;
    for (uint32_t i = 0; i < code->count; i++) size += code->parts[i].size;
    if (!writer->started && worker_start(writer, "offers", &log->all->parts->rt->inbox, NULL, NULL, NULL)) return false;
    struct saving *j = malloc(sizeof *j + size);
    if (!j) return false;
    *j = (struct saving){.job = {.name = "log", .priority = JOB_NORMAL, .run = save_run, .done = save_done},
                         .log = log,
                         .content = log_json(log, true),
                         .entry = entry,
                         .code = *code};
    uint8_t *at = j->bytes;
    for (struct slice *part = j->code.parts; part < j->code.parts + code->count; at += part++->size)
        if (part->size) part->data = memcpy(at, part->data, part->size);
    log->writes++;
    log->unsaved = false;
    worker_submit(writer, &j->job);
    return true;
}

static uint64_t new_bytes(const struct offer_log *log, const struct logged_code *code)
{
    uint64_t bytes = 0;
    char file[FILE_NAME];
    for (uint32_t i = 0; i < code->count; i++)
        bytes += home_has(home_of(log), file_of(log, &code->hashes[i], file)) ? 0 : code->parts[i].size;
    return bytes;
}

const char *offer_log_enter(struct offer_log *log, const struct core_id *member, const struct logged_code *code,
                            uint32_t quota, uint32_t *entry)
{
    const struct core_hash hash = hash_bytes(code->hashes, code->count * sizeof *code->hashes);
    struct entry *e = NULL;
    uint64_t stored = 0, pieces = 0;
    if (log->is_damaged) return "has a damaged log";
    for (struct entry *one = log->entries; !e && one < log->entries + log->count; one++) {
        if (!id_equal(&one->member, member)) continue;
        if (hash_equal(&one->code, &hash)) e = one;
        stored += one->stored;
        pieces++;
    }
    if (!e) {
        const uint64_t bytes = new_bytes(log, code);
        if (pieces >= quota) return "takes no new code of yours: you have reached its quota (data offer --quota)";
        if (stored + bytes > STORED_MAX) return "takes no new code of yours: its log keeps 256 MiB for each member";
        if (!(e = entry_add(log))) return "is out of memory";
        *e = (struct entry){.member = *member, .code = hash, .part_count = code->count, .state = LOG_FAILED};
        e->first_s = e->last_s = node_wall_s();
        e->stored = bytes;
        member_name(log->all->parts->protocol->peer, member, e->name);
        memcpy(e->parts, code->hashes, sizeof e->parts);
    }
    *entry = (uint32_t)(e - log->entries);
    if (e->state == LOG_FAILED && save(log, *entry, code)) e->state = LOG_WRITING;
    return NULL;
}

enum log_state offer_log_state(const struct offer_log *log, uint32_t entry)
{
    return log->entries[entry].state;
}

void offer_log_count(struct offer_log *log, uint32_t entry, uint32_t calls, uint64_t bytes)
{
    struct entry *e = &log->entries[entry];
    check(entry < log->count && e->state == LOG_SYNCED);
    e->calls += calls;
    e->bytes += bytes;
    e->last_s = node_wall_s();
    log->unsaved = true;
}

void offer_logs_second(struct stepping *all)
{
    for (struct offer_log *log = all->offers.logs; log; log = log->next)
        if (log->unsaved && !log->writes) (void)save(log, NO_ENTRY, &(struct logged_code){0});
}

void offer_logs_stop(struct stepping *all)
{
    if (all->offers.writer.started) worker_stop(&all->offers.writer);
    for (struct offer_log *log = all->offers.logs; log; log = log->next) {
        json_t *content = log->unsaved || log->writes ? log_json(log, true) : NULL;
        if (content) log->unsaved = write_signed(log, content) != CORE_ERR_OK;
        json_decref(content);
    }
}

void offer_logs_close(struct stepping *all)
{
    for (struct offer_log *log; (log = all->offers.logs); free(log)) {
        all->offers.logs = log->next;
        free(log->entries);
    }
}

// ---- the verb ----

static void answer_source(const struct offer_log *log, struct session *s, const char *digits)
{
    const struct entry *found = NULL;
    bool is_unique = true;
    for (const struct entry *e = log->entries; e < log->entries + log->count; e++) {
        if (!digits_begin(digits, e->code.bytes, CORE_HASH_SIZE)) continue;
        is_unique &= !found || hash_equal(&found->code, &e->code);
        found = e;
    }
    if (!found || !is_unique) {
        session_fail(s, found ? CORE_ERR_USAGE : CORE_ERR_NOT_FOUND, "`mycel data log` lists the hashes",
                     found ? "several hashes begin with '%s'" : "code '%s' not found", digits);
        return;
    }
    char file[FILE_NAME], folder[HOME_PATH_SIZE + 256];
    uint8_t *text = NULL;
    size_t size = 0;
    const enum core_err err = home_read(home_of(log), file_of(log, found->parts, file), STEP_SOURCE_MAX, &text, &size);
    const struct core_hash hash = hash_bytes(text, size);
    char *source = !err && hash_equal(&hash, found->parts) ? calloc(size + 1, 1) : NULL;
    for (size_t i = 0; source && i < size; i++) source[i] = (char)(text[i] ? text[i] : '?');
    free(text);
    if (!source) {
        session_fail(s, CORE_ERR_VERIFY_FAILED, "restore it from a backup", "%s in the home is missing or changed",
                     file);
        return;
    }
    json_t *parts = json_array();
    for (uint32_t i = 0; i < found->part_count; i++) {
        home_file(home_of(log), file_of(log, &found->parts[i], file), folder);
        json_array_append_new(parts, json_path(folder));
    }
    text_mend(source);
    session_end(s, 0, json_pack("{s:o, s:s, s:o}", "code", json_hash(&found->code), "source", source, "files", parts));
    free(source);
}

void verb_offer_log(void *stepping, struct session *s)
{
    struct stepping *all = stepping;
    const char *text = session_text(s, "name"), *digits = session_text(s, "source");
    char name[OFFER_NAME_SIZE], folder[FILE_NAME];
    const bool valid = text && offer_name_take((struct slice){(const uint8_t *)text, strlen(text)}, name);
    snprintf(folder, sizeof folder, "offers/%s", valid ? name : "");
    const struct offer_log *log =
        valid && home_has(&all->parts->rt->home, folder) ? offer_log_open(all, name, false) : NULL;
    if (!log)
        session_fail(s, CORE_ERR_NOT_FOUND, "`mycel data ls` lists them", "offer '%s' not found", text ? text : "");
    else if (log->is_damaged)
        session_fail(s, CORE_ERR_VERIFY_FAILED, "restore it from a backup, or move it away",
                     "the log %s/log in the home is damaged: its signature doesn't fit", folder);
    else if (digits)
        answer_source(log, s, digits);
    else
        session_end(s, 0, log_json(log, false));
}
