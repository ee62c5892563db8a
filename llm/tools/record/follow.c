// `record export --follow`: keeps a run's record up with the run, with the parameters of every round.
//
//   look      tells the peer the first round that the record lacks, which it then keeps (llm/node/models/followers.h),
//             and learns the log's size. While the peer doesn't answer, it looks again
//   update    the whole log and the new objects come into a draft; missed rounds are fetched from other members;
//             witnesses are asked; the draft is committed (tools/record/draft.h)
//   end       the run has ended, and no round is wanted any more: the peer's claim ends
//
// Invariants
//   1. The folder is the only state, so the same command resumes.
//   2. Its log only grows: an update that doesn't continue it is refused.
//   3. The peer is told of a round only when the commit that holds it is on the disk.
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "llm/tools/record/export.h"
#include "llm/tools/record/rounds.h"
#include "node/sandbox/folder.h"
#include "tools/cli/client.h"
#include "tools/record/verdict.h"

enum {
    PAUSE_MS = 1000,
    LOG_SHARE = 10,  // the peer sends the whole log each time, and spends at most this part of the time on it
    FAILURES_MAX = 3,
    ROUNDS_MAX = RECORD_FILES_MAX / 2 - 20000,  // two files each, beside the log's
    SHOWN_RANGES = 8,
};

struct follower {
    struct call *call;
    struct witnesses *witnesses;
    struct record_draft draft;
    char run[2 * CORE_HASH_SIZE + 1], number[2 * 8 + 1];
    bool keeps_objects;
    struct record_folder held;  // the folder's log; without entries at first
    struct followed_rounds rounds;
    bool has_announced, has_noted_wait;
    json_t *report;  // the peer's, of the last update
};

static int refuse(const struct follower *f, enum core_err err, const char *why)
{
    return record_refuse(f->call, f->draft.folder, err, why);
}

void record_follow_pause(double seconds)
{
    const struct timespec step = {.tv_nsec = 50000000};
    for (int64_t steps = (int64_t)(20 * seconds); steps > 0 && !client_interrupted(); steps--) nanosleep(&step, NULL);
}

// ---- starting ----

// Is there nothing in it but what a follower leaves before its first commit?
static bool is_unused(const char *folder)
{
    DIR *list = opendir(folder);
    bool is_empty = list || errno == ENOENT;
    for (const char *name; list && (name = folder_next(list));)
        is_empty &= strcmp(name, "tile") == 0 || strcmp(name, ".draft") == 0;
    if (list) closedir(list);
    return is_empty;
}

// The peer knows a follower by its folder.
static void choose_number(struct follower *f)
{
    char path[PATH_MAX] = "";
    if (!realpath(f->draft.folder, path)) path[0] = 0;
    hex_encode(f->number, hash_bytes(path, strlen(path)).bytes, sizeof f->number / 2);
}

int record_follow_open(struct record_draft *d, struct call *call, const char *folder, const char *run)
{
    char old[2 * CORE_HASH_SIZE + 1];
    const bool is_record = record_folder_job(folder, old);
    if (is_record ? strcmp(old, run) != 0 : !is_unused(folder))
        return record_refuse(call, folder, CORE_ERR_EXISTS, "it is no record of this run; give another -o DIR");
    return record_draft_lock(d, call, folder);
}

static int open_folder(struct follower *f, const char *folder)
{
    char old[2 * CORE_HASH_SIZE + 1];
    const int status = record_follow_open(&f->draft, f->call, folder, f->run);
    if (status) return status;
    choose_number(f);
    if (!record_folder_job(f->draft.folder, old)) return 0;
    enum core_err err = record_folder_open(&f->held, f->draft.folder);
    if (!err) err = followed_rounds_read(&f->rounds, &f->held);
    return err ? refuse(f, err, f->held.why) : 0;
}

void record_follow_note_disk(const struct record_draft *d, double rounds, double round_bytes, double stored,
                             double kept)
{
    char all[TEXT_SIZE], each[TEXT_SIZE], rest[TEXT_SIZE], free_text[TEXT_SIZE];
    const double bytes = stored + rounds * round_bytes;
    struct statvfs disk;
    const double free_bytes = statvfs(d->folder, &disk) ? 0 : (double)disk.f_bavail * (double)disk.f_frsize;
    if (d->call->out.json)
        output_json(json_pack("{s:{s:I, s:I, s:I, s:I}}", "estimate", "bytes", (json_int_t)bytes, "round_bytes",
                              (json_int_t)round_bytes, "rounds", (json_int_t)rounds, "free_bytes",
                              (json_int_t)free_bytes));
    fflush(stdout);
    output_note(&d->call->out,
                "The record will take about %s: %s for each of %.0f rounds, and %s of data and model. The disk has %s "
                "free%s.",
                text_bytes(all, bytes), text_bytes(each, round_bytes), rounds, text_bytes(rest, stored),
                text_bytes(free_text, free_bytes), bytes - kept > free_bytes ? ", which is NOT ENOUGH" : "");
}

static void note_disk(const struct follower *f, const json_t *sizes)
{
    const double log = field_number(sizes, "log_bytes", 0);
    const double params = f->keeps_objects ? field_number(sizes, "params_bytes", 0) : 0;
    const double stored = f->keeps_objects ? field_number(sizes, "stored_bytes", 0) : 0;
    double kept = f->rounds.has_data ? stored : 0;
    for (uint32_t i = 0; i < f->rounds.count; i++) kept += log + (f->rounds.of[i].is_kept ? params : 0);
    record_follow_note_disk(&f->draft, field_number(sizes, "rounds", 0), params + log, stored + params, kept);
}

int record_follow_prepare(struct call *call, const char *folder)
{
    struct record_draft d = {.lock = -1};
    if (args_has(&call->args, "replace"))
        return record_refuse(call, folder, CORE_ERR_USAGE, "--follow resumes a record, and never replaces one");
    const int status = record_draft_is_pending(folder) ? record_draft_lock(&d, call, folder) : 0;
    record_draft_close(&d);
    return status;
}

static int start(struct follower *f, const char *folder)
{
    json_t *sizes;
    const struct args *args = &f->call->args;
    int status = client_ask(f->call, "record_follow", json_pack("{s:s, s:b}", "run", args->words[0], "sizes", true),
                            CLIENT_PATIENCE_MS, &sizes);
    const char *lacks = field_text(sizes, "lacks", NULL);
    char why[RECORD_WHY_SIZE] = "";
    snprintf(f->run, sizeof f->run, "%s", field_text(sizes, "run", ""));
    f->keeps_objects = !args_has(args, "no-objects");
    if (lacks)
        snprintf(why, sizeof why, "this run can't be replayed, since %s; --no-objects follows its decisions", lacks);
    else if (field_number(sizes, "rounds", 0) > ROUNDS_MAX)
        snprintf(why, sizeof why, "a record holds the parameters of %d rounds; --no-objects follows more", ROUNDS_MAX);
    if (!status && f->keeps_objects && *why) status = record_refuse(f->call, folder, CORE_ERR_REFUSED, why);
    if (!status) status = open_folder(f, folder);
    if (!status) note_disk(f, sizes);
    json_decref(sizes);
    return status;
}

// ---- one update ----

static uint32_t first_wanted(const struct follower *f)
{
    return f->keeps_objects ? followed_rounds_first_wanted(&f->rounds) : f->rounds.count;
}

static int receive(struct follower *f)
{
    json_t *fields =
        json_pack("{s:s, s:b, s:b, s:I, s:b}", "run", f->run, "no_objects", !f->keeps_objects, "no_updates", true,
                  "from_round", (json_int_t)first_wanted(f), "no_stored", f->rounds.has_data && f->rounds.has_base);
    json_t *answer;
    const int status = record_draft_receive(&f->draft, "record_export", fields,
                                            f->has_announced ? NULL : record_export_announce, &answer);
    json_decref(status ? answer : f->report);
    if (!status) f->report = answer;
    return status;
}

static int check_growth(const struct follower *f, struct record_folder *next)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/" RECORD_CHECKPOINT, f->draft.folder);
    const enum core_err err = f->held.record.count ? record_folder_since(next, path) : CORE_ERR_OK;
    if (err)
        output_error(&f->call->out, core_error_name(err),
                     "%s stays as it is, since the peer's log doesn't continue it: %s", f->draft.folder,
                     next->why[0] ? next->why : core_error_text(err));
    return core_error_exit(err);
}

static int commit(struct follower *f, struct record_folder *next)
{
    struct record_draft *d = &f->draft;
    int status = check_growth(f, next);
    if (status) return status;
    const enum core_err err = followed_rounds_read(&f->rounds, next);
    if (err) return refuse(f, err, "the peer's log can't be read");
    // A new round may have the parameters of an old one, and an object mustn't be listed twice.
    followed_rounds_note_kept(&f->rounds, &f->held);
    witnesses_add_origin(next, f->report);
    if (!f->has_announced) witnesses_note_origin(f->call, f->report);
    f->has_announced = true;
    if (f->keeps_objects) status = followed_rounds_fetch(&f->rounds, d);
    if (!status) status = witnesses_ask(f->witnesses, next, f->held.note, d);
    if (!status) status = record_draft_keep_files(d, &f->held, "objects/", next);
    return status ? status : record_draft_commit(d);
}

static int take_draft(struct follower *f)
{
    struct record_folder next;
    enum core_err err = record_folder_open_log(&next, f->draft.path);
    const int status = err ? refuse(f, err, next.why) : commit(f, &next);
    record_folder_close(&next);
    if (status) return status;
    record_folder_close(&f->held);
    err = record_folder_open_log(&f->held, f->draft.folder);
    if (f->call->out.progress && !f->call->out.quiet) fprintf(stderr, "\r\033[Kround %u\r", f->rounds.count - 1);
    return err ? refuse(f, err, f->held.why) : 0;
}

// ---- following ----

// The peer's answer; NULL: it gives none now.
static json_t *look(const struct follower *f, bool ends)
{
    json_t *fields = json_pack("{s:s}", "run", f->run);
    if (f->keeps_objects)
        json_object_update_new(fields, json_pack("{s:s, s:I, s:b}", "follower", f->number, "from_round",
                                                 (json_int_t)first_wanted(f), "ends", ends));
    return client_ask_once(f->call->home, "record_follow", fields, CLIENT_PATIENCE_MS);
}

static void note_wait(struct follower *f, const char *cause)
{
    if (cause && !f->has_noted_wait) output_note(&f->call->out, "Waiting: %s.", cause);
    f->has_noted_wait = cause;
}

// Sets `*is_due` if the peer has something for the record.
static int ask_for_news(struct follower *f, bool *is_due)
{
    json_t *news = look(f, false);
    const double entries = field_number(news, "entries", 0);
    int status = 0;
    *is_due = false;
    if (json_object_get(news, "error")) {
        output_error(&f->call->out, field_text(news, "error", ""), "%s; %s", field_text(news, "message", ""),
                     field_text(news, "remedy", ""));
        status = core_error_exit(CORE_ERR_FAILED);
    } else if (!news) {
        note_wait(f, "the peer doesn't answer; 'mycel up --detach' starts it");
    } else if (entries < f->held.record.count) {
        note_wait(f, "the peer has to catch up with the record");
    } else {
        note_wait(f, NULL);
        const bool lacks_rounds = first_wanted(f) + !f->rounds.has_ended < f->rounds.count;
        *is_due = !f->report || entries > f->held.record.count || lacks_rounds;
    }
    json_decref(news);
    return status;
}

static int follow(struct follower *f)
{
    for (int failures = 0;; record_follow_pause(PAUSE_MS / 1000.0 + LOG_SHARE * f->draft.log_s)) {
        bool is_due;
        if (client_interrupted()) return core_error_exit(CORE_ERR_INTERRUPTED);
        int status = ask_for_news(f, &is_due);
        if (!status && is_due) status = record_draft_begin(&f->draft);
        if (status) return status;
        if (!is_due) continue;
        status = receive(f);
        // The peer may just have been stopped.
        if (status && ++failures < FAILURES_MAX) continue;
        if (!status) status = take_draft(f);
        if (status) return status;
        failures = 0;
        if (witnesses_status(f->witnesses) == core_error_exit(CORE_ERR_VERIFY_FAILED))
            return witnesses_status(f->witnesses);
        if (f->rounds.has_ended && first_wanted(f) == f->rounds.count) return 0;
    }
}

static void note_missed(const struct follower *f, const json_t *missed, uint32_t count)
{
    char text[SHOWN_RANGES * 32] = "";
    size_t used = 0;
    for (size_t i = 0; i < json_array_size(missed) && i < SHOWN_RANGES; i++) {
        const long long first = json_integer_value(json_array_get(json_array_get(missed, i), 0));
        const long long last = json_integer_value(json_array_get(json_array_get(missed, i), 1));
        used += (size_t)snprintf(text + used, sizeof text - used, "%s%lld", i ? ", " : "", first);
        if (last > first) used += (size_t)snprintf(text + used, sizeof text - used, " to %lld", last);
    }
    output_error(&f->call->out, "PARTLY", "%s is whole, but %u of its %u rounds can't be replayed (%s%s): %s",
                 f->draft.folder, count, f->rounds.count - 1, text,
                 json_array_size(missed) > SHOWN_RANGES ? ", .." : "",
                 f->rounds.has_data && f->rounds.has_base
                     ? "no member that answers has their parameters; follow a run from its start"
                     : "this peer lacks the run's data or model; resume on a member that trained");
}

static int end(struct follower *f)
{
    uint32_t count = 0;
    json_t *missed = f->keeps_objects ? followed_rounds_missed(&f->rounds, &count) : json_array();
    json_decref(look(f, true));
    json_object_del(f->report, "bytes");  // those of the last update
    json_object_del(f->report, "objects");
    json_object_set_new(f->report, "missed", missed);
    if (f->call->out.json)
        output_json(json_incref(f->report));
    else if (count)
        note_missed(f, missed, count);
    else
        output_note(&f->call->out, "Wrote %s with all %u rounds%s. Anybody checks it: mycel record verify %s",
                    f->draft.folder, f->rounds.count - 1, f->keeps_objects ? ", each ready for a replay" : "",
                    f->draft.folder);
    if (witnesses_status(f->witnesses)) return witnesses_status(f->witnesses);
    return count ? core_error_exit(CORE_ERR_PARTLY) : 0;
}

int record_export_follow(struct call *call, const char *folder, struct witnesses *witnesses)
{
    static struct follower f;
    f = (struct follower){.call = call, .witnesses = witnesses, .draft = {.lock = -1}};
    int status = start(&f, folder);
    if (!status) status = follow(&f);
    if (!status) status = end(&f);
    if (status == core_error_exit(CORE_ERR_INTERRUPTED))
        output_note(&call->out, "The same command resumes. The peer keeps the next rounds for a day.");
    record_folder_close(&f.held);
    record_draft_close(&f.draft);
    json_decref(f.report);
    free(f.rounds.of);
    return status;
}
