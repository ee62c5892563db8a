// Handles work that fails permanently: weights that contain a NaN, a damaged model file, too little memory.
//
// A peer considers a failure permanent after the same error RUN_FAILS_MAX times in a row. It keeps trying, and
// repeatedly announces the failure in a statement (runs/statement.h). Once all members fail, each of them commands to
// cancel the run, as a person would; that is decided as usual. Each member stores
// the reason for itself.
//
// The cause is either in the machine (memory, a missing file) or in the bits that all members share. A cause in the
// machine ends a run only if every member reports it, including absent and resting ones, since one of them may be able
// to do the work. A cause in the bits ends the run if all present members report it and they are more than half.
#include <math.h>
#include <string.h>

#include "core/check.h"
#include "runs/train/run_parts.h"

enum {
    TELL_MS = 5000,
    GONE_MS = 600000,  // a sleeping member may have a file that no present one has
    NAME_MAX = 32,
};

// ---- failures of this peer ----

static bool is_gone(enum core_err err)
{
    return err == CORE_ERR_NOT_FOUND || err == CORE_ERR_UNREACHABLE;
}

static bool is_of_machine(enum core_err err)
{
    return err == CORE_ERR_NO_MEMORY || is_gone(err);
}

// Other errors go away by themselves, or when the owner frees disk space.
static bool may_last(enum core_err err)
{
    switch (err) {
    case CORE_ERR_NON_FINITE:
    case CORE_ERR_MALFORMED:
    case CORE_ERR_TRUNCATED:
    case CORE_ERR_TOO_SHORT:
    case CORE_ERR_TOO_LARGE:
    case CORE_ERR_VERIFY_FAILED:
    case CORE_ERR_UNKNOWN_VERSION:
    case CORE_ERR_UNSUPPORTED: return true;
    default: return is_of_machine(err);
    }
}

void run_failure_note(struct run *r, const struct work_result *result, uint64_t now_ms)
{
    const bool trains = result->kind == WORK_TRAIN, fetches = result->kind == WORK_FETCH;
    if (!(trains && !result->train.audit) && !(fetches && !result->fetch.no_text)) return;
    const enum core_err err =
        trains && !result->err && !isfinite(result->train.loss) ? CORE_ERR_NON_FINITE : result->err;
    struct run_failure *own = &r->failing.own;
    if (err == CORE_ERR_INTERRUPTED || (!err && own->work != (enum work_kind)result->kind)) return;
    if (err && err == own->err && own->work == (enum work_kind)result->kind) {
        r->failing.count++;
        return;
    }
    *own = (struct run_failure){(enum work_kind)result->kind, err};
    r->failing.count = err != CORE_ERR_OK;
    r->failing.since_ms = now_ms;
}

bool run_fails(const struct run *r)
{
    const enum core_err err = r->failing.own.err;
    return r->failing.count >= RUN_FAILS_MAX && may_last(err) &&
           (!is_gone(err) || r->job->now_ms >= r->failing.since_ms + GONE_MS);
}

// ---- statements ----

static enum core_err error_named(struct slice name)
{
    for (int err = CORE_ERR_OK + 1; err < CORE_ERR_COUNT; err++) {
        const char *known = core_error_name((enum core_err)err);
        if (strlen(known) == name.size && memcmp(known, name.data, name.size) == 0) return (enum core_err)err;
    }
    return CORE_ERR_FAILED;  // an error name of a later program
}

// u8 work, then the error's name.
static void failure_write(struct writer *w, const struct run_failure *f)
{
    const char *name = core_error_name(f->err);
    write_u8(w, (uint8_t)f->work);
    write_bytes(w, name, strlen(name));
}

static enum core_err failure_read(struct slice bytes, struct run_failure *f)
{
    if (bytes.size < 2 || bytes.size > 1 + NAME_MAX) return CORE_ERR_MALFORMED;
    if (bytes.data[0] != WORK_TRAIN && bytes.data[0] != WORK_FETCH) return CORE_ERR_MALFORMED;
    *f = (struct run_failure){(enum work_kind)bytes.data[0],
                              error_named((struct slice){bytes.data + 1, bytes.size - 1})};
    return CORE_ERR_OK;
}

void run_failure_heard(struct run *r, const struct statement *statement, struct outbox *out)
{
    struct run_failure failure;
    const uint32_t at = run_members_find(r->head.members, r->head.member_count, &statement->author);
    if (at == UINT32_MAX || failure_read(statement->body, &failure)) return;
    struct member_failure *f = &r->failing.others[r->head.members[at].slot];
    if (id_equal(&f->author, &statement->author) && f->round > statement->place)
        return;  // an old statement that arrived late
    *f = (struct member_failure){statement->author, statement->place, failure};
    if (r->head.state == RUN_CANCELLED && !r->failing.ended.err) run_failure_ends(r, out);  // it arrived after the end
}

void run_failure_tell(struct run *r, uint64_t now_ms, struct outbox *out)
{
    if (run_ended(r) || r->head.member_count < 2 || r->current->sums.self == UINT32_MAX || !run_fails(r)) return;
    const uint64_t next_ms = r->failing.told_ms + TELL_MS;
    if (r->failing.told_ms && now_ms < next_ms) {
        run_wake(r, next_ms);
        return;
    }
    uint8_t body[1 + NAME_MAX], bytes[STATEMENT_LIMIT];
    struct writer said = writer_over(body, sizeof body), w = writer_over(bytes, sizeof bytes);
    failure_write(&said, &r->failing.own);
    struct statement statement = {
        .run = r->job->run, .place = r->head.round, .what = RUN_STATEMENT_FAILS, .body = {body, said.size}};
    statement_encode(&w, &statement, r->job->options->key);
    check(!said.overflowed && !w.overflowed);
    outbox_cast(out, TOPIC_STATEMENT, (struct slice){bytes, w.size});
    r->failing.told_ms = now_ms;
    run_wake(r, now_ms + TELL_MS);
}

// ---- failures of all members ----

enum standing { CAN_WORK, FAILS, AWAY };

static enum standing standing_of(const struct run *r, const struct run_member *m, struct run_failure *failure)
{
    const struct job_options *o = r->job->options;
    const struct member_failure *f = &r->failing.others[m->slot];
    const bool own = id_equal(&m->id, &o->key->id);
    if (r->current->commits[m->slot].here) return CAN_WORK;
    if (own ? run_fails(r) : id_equal(&f->author, &m->id) && f->round == r->head.round) {
        *failure = own ? r->failing.own : f->failure;
        return FAILS;
    }
    if (run_gone(r, &m->id)) return AWAY;
    const bool is_idle = own ? run_rests(r) : run_requests_idle(&r->job->requests, &m->id);
    return is_idle ? AWAY : CAN_WORK;
}

// The failure that all members have: that of the first one, by slot. OK: a member can do the work, or may when it is
// back.
static struct run_failure failure_of_all(const struct run *r)
{
    const struct run_failure none = {0};
    struct run_failure first = none;
    uint32_t fail = 0, away = 0;
    bool of_machine = false;
    for (uint32_t i = 0; i < r->head.member_count; i++) {
        struct run_failure failure = none;
        switch (standing_of(r, &r->head.members[i], &failure)) {
        case CAN_WORK: return none;
        case AWAY: away++; break;
        case FAILS:
            fail++;
            of_machine |= is_of_machine(failure.err);
            if (!first.err) first = failure;
        }
    }
    return (of_machine ? !away : fail > away) ? first : none;
}

void run_failure_judge(struct run *r, uint64_t now_ms)
{
    if (r->head.state != RUN_RUNNING || r->current->sums.decided || job_given_up(r->job) || !run_fails(r)) return;
    if (!failure_of_all(r).err) return;
    const struct run_command command = {.run = r->job->run, .height = chain_height(r->job->chain), .kind = RUN_CANCEL};
    run_requests_command_heard(&r->job->requests, &command, true, now_ms);
    r->job->requests.next_command_ms = now_ms;
}

void run_failure_ends(struct run *r, struct outbox *out)
{
    uint8_t record[CORE_HASH_SIZE + 1 + NAME_MAX];
    struct writer w = writer_over(record, sizeof record);
    r->failing.ended = failure_of_all(r);
    if (!r->failing.ended.err) return;
    write_hash(&w, &r->job->run);
    failure_write(&w, &r->failing.ended);
    check(!w.overflowed);
    outbox_persist(out, RUN_PERSIST_FAILURE, (struct slice){record, w.size});
    event_emit(&r->job->options->events, "run.failed", EV_HASH("run", &r->job->run),
               EV_TEXT("why", core_error_name(r->failing.ended.err)));
}

enum core_err run_failure_restore(struct run *r, struct slice record)
{
    return failure_read(record, &r->failing.ended);
}

// ---- reports ----

const char *run_failure_text(const struct run_failure *f)
{
    if (f->err == CORE_ERR_NON_FINITE)
        return "a number is not finite (NaN) at every member: the model's weights hold one, or training diverged";
    if (f->err == CORE_ERR_NO_MEMORY) return "out of memory at every member";
    if (is_gone(f->err)) return "its data set or model is missing at every member";
    return f->work == WORK_FETCH ? "no member can read its text or its model" : "training fails at every member";
}

const char *run_failure_remedy(const struct run_failure *f)
{
    if (f->err == CORE_ERR_NON_FINITE)
        return "take another file of the model; or go on from an earlier round (--from RUN@ROUND) with a lower --rate";
    if (f->err == CORE_ERR_NO_MEMORY) return "start a peer with more --memory, or train a smaller model";
    if (is_gone(f->err)) return "start the run again where the files are";
    return "check a member's log, add the files again, and start a new run";
}
