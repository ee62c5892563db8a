#include "runs/job.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/description.h"

enum {
    REST_REPEAT_MS = 10000,
    WAKES_TOLD = 3,  // announcements, since a broadcast can be lost or arrive out of order
};

// The state of every kind begins with a pointer to its job, so callbacks of the chain can find both.
static struct job *job_of(const void *own)
{
    return *(struct job *const *)own;
}

static bool gone(void *own, const struct core_id *id)
{
    const struct job *j = job_of(own);
    const struct job_options *o = j->options;
    if (o->state_of(o->context, id) < GOSSIP_DEAD) return false;
    if (j->waits_for_slow && o->is_slow && o->is_slow(o->context, id)) return false;
    const bool is_awaited = j->outlasts_drops && o->pinned && o->pinned(o->context, id);
    return !is_awaited;
}

static bool passes(void *own, const struct core_id *id)
{
    return run_requests_idle(&job_of(own)->requests, id);
}

static void say(void *own, uint64_t place, uint16_t what, struct slice body, struct outbox *out)
{
    _Static_assert(CHAIN_STATEMENT_LIMIT <= STATEMENT_BODY, "what a chain says fits a word");
    const struct job *j = job_of(own);
    uint8_t bytes[STATEMENT_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct statement statement = {.run = j->run, .place = place, .what = what, .body = body};
    statement_encode(&w, &statement, j->options->key);
    check(!w.overflowed);
    outbox_cast(out, TOPIC_STATEMENT, (struct slice){bytes, w.size});
}

bool job_kind_describes(const struct job_kind *kind, struct slice description)
{
    struct reader r = reader_over(description.data, description.size);
    const uint8_t form = read_u8(&r);
    (void)read_u8(&r);
    const uint16_t number = read_u16(&r);
    return !r.failed && (form == DESCRIPTION_VERSION ? kind->number == number : form && kind->old_version == form);
}

enum core_err job_origin_read(const struct job_kind *kind, struct slice description, struct job_origin *origin)
{
    struct core_hash run;
    *origin = (struct job_origin){.kind = kind->number};
    if (description_origin(description, &origin->maker, &origin->created_ms)) return CORE_ERR_OK;
    void *spec = malloc(kind->spec_size);
    const enum core_err err = spec ? kind->read(description, spec, &run) : CORE_ERR_NO_MEMORY;
    if (!err) kind->origin(spec, origin);
    free(spec);
    return err;
}

enum core_err job_open(struct job **out, const struct job_kind *kind, const struct job_options *options,
                       const struct core_hash *run, struct slice description, uint64_t now_ms)
{
    struct job *j = calloc(1, sizeof *j);
    uint8_t *copy = malloc(description.size);
    if (!j || !copy) {
        free(j);
        free(copy);
        return CORE_ERR_NO_MEMORY;
    }
    memcpy(copy, description.data, description.size);
    j->kind = kind;
    j->options = options;
    j->run = *run;
    j->description = (struct slice){copy, description.size};
    j->now_ms = now_ms;
    enum core_err err = job_origin_read(kind, description, &j->origin);
    if (!err) err = kind->open(j, now_ms);
    if (!err) {
        check(j->own && job_of(j->own) == j);
        struct chain_options chain = {
            .run = j->run,
            .key = options->key,
            .model = j->model,
            .description = j->description,
            .resend_ms = options->resend_ms,
            .head_ms = options->head_ms * (kind->head_times ? kind->head_times : 1),
            .seed = options->seed,
            .copied = options->copied,
            .few_voters = kind->few_voters,
            .job = kind->chain,
            .stored_decision = options->stored_decision,
            .context = options->context,
            .base_every = options->base_every,
            .events = options->events,
            .counts = &options->counts->chain,
        };
        chain.job.gone = gone;
        chain.job.passes = passes;
        chain.job.say = say;
        chain.job.job = j->own;
        err = chain_open(&j->chain, &chain, now_ms);
    }
    if (err) {
        job_close(j);
        return err;
    }
    *out = j;
    return CORE_ERR_OK;
}

void job_close(struct job *j)
{
    if (!j) return;
    chain_close(j->chain);
    if (j->own) j->kind->close(j->own);
    free((void *)(uintptr_t)j->description.data);
    free(j);
}

// ---- queries ----

static bool acts(const struct job *j)
{
    return j->started && !chain_frozen(j->chain);
}

static void at(struct job *j, uint64_t now_ms)
{
    j->now_ms = now_ms;
    chain_time(j->chain, now_ms);
}

bool job_ephemeral(const struct job *j, const struct core_id *member)
{
    return j->options->ephemeral && j->options->ephemeral(j->options->context, member);
}

static uint64_t other_release_ms(const struct job *j, const struct core_id *member)
{
    const struct job_options *o = j->options;
    return o->other_release_ms ? o->other_release_ms(o->context, member) : 0;
}

bool job_has_other_release(const struct job *j, const struct core_id *member)
{
    const uint64_t answered_ms = other_release_ms(j, member);
    return answered_ms && j->now_ms < answered_ms + GOSSIP_OTHER_RELEASE_MS;
}

bool job_member(const struct job *j)
{
    return chain_member(j->chain, &j->options->key->id);
}

bool job_obeys(const struct job *j, const struct core_id *member, enum run_command_kind kind)
{
    const struct job_options *o = j->options;
    if (j->obeys_only_votes) return false;
    if (id_equal(j->kind->maker ? j->kind->maker(j->own) : &j->origin.maker, member)) return true;
    if (!j->kind->maker && !job_ephemeral(j, member)) return true;
    return o->may_command && o->may_command(o->context, &j->run, member, kind);
}

bool job_abandoned(const struct job *j)
{
    return j->abandoned_height && j->abandoned_height == chain_height(j->chain) && !job_ended(j);
}

bool job_given_up(const struct job *j)
{
    return job_abandoned(j) || (j->requests.commanded && j->requests.command.kind == RUN_CANCEL && !job_ended(j));
}

void job_count(struct job *j, uint64_t now_ms)
{
    if (j->counted_ms && now_ms < j->counted_ms + JOB_COUNT_MS) return;
    j->counted_ms = now_ms;
    const bool short_of = chain_alive(j->chain) < chain_quorum(j->chain);
    if (short_of == j->stuck) {
        j->stuck_ms = 0;
    } else if (!j->stuck_ms) {
        j->stuck_ms = now_ms;
    } else if (now_ms >= j->stuck_ms + JOB_STUCK_MS) {
        j->stuck = short_of;
        j->stuck_ms = 0;
        j->stuck_since_ms = now_ms;
        event_emit(&j->options->events, short_of ? "run.stuck" : "run.unstuck", EV_HASH("run", &j->run),
                   EV_U64("members", chain_members(j->chain)), EV_U64("alive", chain_alive(j->chain)));
    }
}

struct job_status job_status(const struct job *j)
{
    struct job_status status = {0};
    j->kind->get_status(j->own, &status);
    return status;
}

bool job_ended(const struct job *j)
{
    return chain_ended(j->chain);
}

// ---- start ----

// Stores the last command, so that after a restart the run isn't taken up again if it was given up.
static void persist_command(const struct job *j, struct outbox *out)
{
    const struct run_command *c = &j->requests.command;
    uint8_t bytes[CORE_HASH_SIZE + 8 + 4 + CORE_ID_SIZE];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_hash(&w, &j->run);
    write_u64(&w, c->height);
    write_u32(&w, c->kind);
    write_id(&w, &c->author);
    check(!w.overflowed);
    outbox_persist(out, RUN_PERSIST_COMMAND, (struct slice){bytes, w.size});
}

static enum core_err restore_command(struct job *j, struct slice payload)
{
    struct reader r = reader_over(payload.data, payload.size);
    struct run_command c = {.run = j->run, .height = read_u64(&r)};
    const uint32_t kind = read_u32(&r);
    c.author = read_id(&r);
    if (!reader_finished(&r) || kind < RUN_PAUSE || kind > RUN_CANCEL) return CORE_ERR_MALFORMED;
    c.kind = (enum run_command_kind)kind;
    if (!job_obeys(j, &c.author, c.kind)) return CORE_ERR_OK;
    run_requests_command_heard(&j->requests, &c, id_equal(&c.author, &j->options->key->id), j->now_ms);
    return CORE_ERR_OK;
}

enum core_err job_restore(struct job *j, uint32_t kind, struct slice payload, uint64_t now_ms)
{
    check(!j->started);
    at(j, now_ms);
    struct outbox out;  // effects of replayed records were performed before, or are requested again
    enum core_err err = outbox_open(&out, 64, 1 << 20);
    if (err) return err;
    if (chain_height(j->chain) == 0) j->kind->genesis(j->own, now_ms, &out);
    if (kind == CHAIN_PERSIST_DECISION || kind == CHAIN_PERSIST_VOTE || kind == CHAIN_PERSIST_EVIDENCE ||
        kind == CHAIN_PERSIST_BASE)
        err = chain_restore(j->chain, (enum chain_persist)kind, payload, now_ms, &out);
    else if (kind == RUN_PERSIST_COMMAND)
        err = restore_command(j, payload);
    else if (j->kind->restore)
        err = j->kind->restore(j->own, kind, payload);
    outbox_close(&out);
    return err;
}

void job_start(struct job *j, enum chain_origin origin, uint64_t now_ms, struct outbox *out)
{
    check(!j->started);
    at(j, now_ms);
    j->started = true;
    chain_start(j->chain);
    if (origin == CHAIN_RESTORED) j->wake_repeats = WAKES_TOLD;  // it may have rested before the restart
    if (chain_height(j->chain) == 0) j->kind->genesis(j->own, now_ms, out);
    if (j->kind->started) j->kind->started(j->own, now_ms);
    chain_greet(j->chain, origin, now_ms, out);
    if (acts(j)) j->kind->advance(j->own, now_ms, out);
}

bool job_settled(const struct job *j)
{
    return j->started && job_ended(j) && !chain_frozen(j->chain) && j->kind->woken && j->kind->settled(j->own);
}

void job_wake(struct job *j, uint64_t now_ms)
{
    check(!j->started && job_ended(j));
    at(j, now_ms);
    j->started = true;
    chain_start(j->chain);
    j->kind->woken(j->own);
}

// ---- events ----

void job_link_up(struct job *j, const struct core_id *other, struct outbox *out)
{
    if (acts(j)) chain_send_head(j->chain, other, out);
}

void job_members_changed(struct job *j, uint64_t now_ms, struct outbox *out)
{
    if (!acts(j)) return;
    at(j, now_ms);
    j->kind->advance(j->own, now_ms, out);
}

enum core_err job_message(struct job *j, const struct core_id *from, const struct message *m, uint64_t now_ms,
                          struct outbox *out)
{
    const bool vote = m->type == MESSAGE_RUN_VOTE || m->type == MESSAGE_RUN_PROPOSAL;
    const bool chains =
        vote || m->type == MESSAGE_RUN_HEAD || m->type == MESSAGE_RUN_PULL || m->type == MESSAGE_RUN_DECISION;
    if (chain_broken(j->chain) && chains) return chain_message(j->chain, from, m, now_ms, out);
    if (!acts(j)) return CORE_ERR_OK;
    at(j, now_ms);
    if (!chains) return j->kind->message ? j->kind->message(j->own, from, m, now_ms, out) : CORE_ERR_UNKNOWN_TYPE;
    const bool late = vote && chain_ended(j->chain);  // an answered vote for an ended run changes nothing
    enum core_err err = chain_message(j->chain, from, m, now_ms, out);
    if (!late && acts(j)) j->kind->advance(j->own, now_ms, out);
    return err;
}

void job_cast_heard(struct job *j, struct slice payload, uint64_t now_ms, struct outbox *out)
{
    if (!acts(j) || !j->kind->cast_heard) return;
    at(j, now_ms);
    j->kind->cast_heard(j->own, payload, now_ms, out);
}

// Passes this peer's own earlier statements to the kind, as if they came over a link, before the chain counts them as
// answered.
static void job_chain_statement(struct job *j, const struct statement *statement, uint64_t now_ms, struct outbox *out)
{
    const struct slice said = chain_statement_signed(j->chain, statement->what, statement->body);
    struct message m = {.type = MESSAGE_RUN_COMMIT, .run_commit = {.run = j->run, .commit = said}};
    if (said.size && j->kind->message) (void)!j->kind->message(j->own, &statement->author, &m, now_ms, out);
    if (acts(j))
        chain_statement_heard(j->chain, &statement->author, statement->place, statement->what, statement->body, now_ms,
                              out);
    if (acts(j)) j->kind->advance(j->own, now_ms, out);
}

void job_statement_heard(struct job *j, const struct statement *statement, uint64_t now_ms, struct outbox *out)
{
    if (!acts(j)) return;
    at(j, now_ms);
    if (statement->what > CHAIN_STATEMENT_FIRST)
        job_chain_statement(j, statement, now_ms, out);
    else if (j->kind->statement)
        j->kind->statement(j->own, statement, now_ms, out);
}

void job_command_heard(struct job *j, const struct run_command *command, uint64_t now_ms, struct outbox *out)
{
    if (!acts(j) || command->height + RUN_COMMAND_HEIGHTS < chain_height(j->chain)) return;
    if (!job_obeys(j, &command->author, command->kind)) return;
    at(j, now_ms);
    const bool given_up = job_given_up(j);
    run_requests_command_heard(&j->requests, command, id_equal(&command->author, &j->options->key->id), now_ms);
    if (given_up != job_given_up(j)) persist_command(j, out);
    j->kind->advance(j->own, now_ms, out);
}

enum blob_wanted job_data(struct job *j, const struct core_id *from, const struct message_data *m,
                          struct blob_expected *expected, uint64_t now_ms, struct outbox *out)
{
    *expected = (struct blob_expected){0};
    if (!acts(j) || !j->kind->data) return BLOB_UNWANTED;
    at(j, now_ms);
    return j->kind->data(j->own, from, m, expected, now_ms, out);
}

void job_stored(struct job *j, const struct core_id *from, const struct message_data *m, uint64_t now_ms,
                struct outbox *out)
{
    if (!acts(j) || !j->kind->stored) return;
    at(j, now_ms);
    j->kind->stored(j->own, from, m, now_ms, out);
}

void job_work_done(struct job *j, const void *result, uint64_t now_ms, struct outbox *out)
{
    if (!acts(j) || !j->kind->work_done) return;
    at(j, now_ms);
    j->kind->work_done(j->own, result, now_ms, out);
}

// ---- requests of this peer ----

// The peer can do nothing for the run, not even finish the round in progress.
static bool is_idle(const struct job *j)
{
    return j->unfit || j->hold == JOB_NO_ROOM;
}

static void say_enter(struct job *j, bool leaving, bool rests, uint64_t now_ms, struct outbox *out)
{
    const struct job_options *o = j->options;
    struct run_enter enter = {
        .run = j->run,
        .host = o->host,
        .height = chain_height(j->chain),
        .weight = rests || (leaving && is_idle(j)) ? RUN_ENTER_IDLE : run_line_class(*o->line),
        .dialable = o->dialable,
        .leaving = leaving,
    };
    o->place_of(o->context, &enter.site, enter.at);
    uint8_t bytes[RUN_ENTER_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    run_enter_encode(&w, &enter, o->key);
    check(!w.overflowed);
    run_requests_enter_heard(&j->requests, &enter, now_ms);  // this peer acts on its own request when it proposes
    outbox_cast(out, TOPIC_ENTER, (struct slice){bytes, w.size});
}

// Repeats this peer's request to the run until it is granted; a resting peer repeats its announcement while it rests.
static void send_requests(struct job *j, uint64_t now_ms, struct outbox *out)
{
    const struct job_status status = job_status(j);
    const bool member = job_member(j), leaves = j->leaving || j->unfit || status.awaited;
    const bool enter = !member && !chain_liar(j->chain, &j->options->key->id) && !leaves && !j->options->observe &&
                       !j->hold && status.ready && !chain_behind(j->chain);
    const bool leave = member && leaves, rests = member && !leaves && status.rests;
    // It announced that it would do nothing, and became able to work before it was removed.
    const bool idle = run_requests_idle(&j->requests, &j->options->key->id),
               stay = member && !leaves && !j->hold && !rests && (idle || j->wake_repeats);
    if ((enter || leave || stay || rests) && now_ms >= j->requests.next_enter_ms) {
        say_enter(j, leave, status.rests, now_ms, out);
        j->requests.next_enter_ms = now_ms + (rests ? REST_REPEAT_MS : RUN_REQUESTS_REPEAT_MS);
        if (rests)
            j->wake_repeats = WAKES_TOLD;
        else if (j->wake_repeats)
            j->wake_repeats--;
    }
    run_requests_command_repeat(&j->requests, status.state, chain_height(j->chain), j->options->key, now_ms, out);
}

static void say_leave(struct job *j, uint64_t now_ms, struct outbox *out)
{
    j->requests.next_enter_ms = 0;
    if (!j->started) return;
    if (!job_ended(j)) send_requests(j, now_ms, out);
    chain_heads_tick(j->chain, now_ms, out);
}

void job_leave(struct job *j, uint64_t now_ms, struct outbox *out)
{
    if (j->leaving) return;
    j->leaving = true;
    say_leave(j, now_ms, out);
}

void job_unfit(struct job *j, uint64_t now_ms, struct outbox *out)
{
    if (j->unfit) return;
    j->unfit = true;
    j->unfit_ms = now_ms;
    event_emit(&j->options->events, "run.unfit", EV_HASH("run", &j->run));
    say_leave(j, now_ms, out);
}

void job_fit(struct job *j)
{
    if (j->unfit) j->requests.next_enter_ms = 0;
    j->unfit = false;
}

void job_announce(struct job *j, struct outbox *out)
{
    j->requests.next_enter_ms = 0;
    if (acts(j) && !job_ended(j)) send_requests(j, j->now_ms, out);
}

void job_rested(struct job *j, uint64_t now_ms, struct outbox *out)
{
    if (!j->started || job_ended(j)) return;
    j->requests.next_enter_ms = 0;
    if (!acts(j)) return;
    at(j, now_ms);
    if (!j->options->rests && j->kind->ask_again) j->kind->ask_again(j->own);  // earlier work may have been stopped
    send_requests(j, now_ms, out);
    j->kind->advance(j->own, now_ms, out);
}

void job_tick(struct job *j, uint64_t now_ms, struct outbox *out)
{
    if (!j->started) return;
    if (chain_frozen(j->chain)) {
        chain_heads_tick(j->chain, now_ms, out);
        return;
    }
    at(j, now_ms);
    chain_tick(j->chain, now_ms, out);
    if (!job_ended(j)) send_requests(j, now_ms, out);
    chain_heads_tick(j->chain, now_ms, out);
    if (acts(j)) j->kind->advance(j->own, now_ms, out);
}

uint64_t job_next_ms(const struct job *j)
{
    if (!j->started) return UINT64_MAX;
    const uint64_t chain = chain_next_ms(j->chain);
    if (chain_frozen(j->chain)) return chain;
    const uint64_t own = j->kind->next_ms(j->own);
    return own < chain ? own : chain;
}

void job_hold(struct job *j, enum job_hold_cause hold, uint64_t now_ms, struct outbox *out)
{
    const bool changes = !j->hold != !hold;
    j->hold = hold;
    if (!changes) return;
    if (j->kind->hold_changed) j->kind->hold_changed(j->own, now_ms);
    job_turn(j, now_ms, out);
}

void job_turn(struct job *j, uint64_t now_ms, struct outbox *out)
{
    if (!acts(j)) return;
    at(j, now_ms);
    j->kind->advance(j->own, now_ms, out);
}

void job_thaw(struct job *j, uint64_t now_ms, struct outbox *out)
{
    if (!chain_frozen(j->chain) || chain_broken(j->chain)) return;
    at(j, now_ms);
    if (j->started && j->kind->ask_again) j->kind->ask_again(j->own);
    chain_thaw(j->chain, now_ms, out);
    if (acts(j)) j->kind->advance(j->own, now_ms, out);
}
