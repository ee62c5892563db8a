// A public run on one steward. Guests compute each unit many times, and the stewards sum only unanimous results.
//
// A round is four decided values. Each of the last three is a quorum of the stewards' signed reports, so it has what
// more than a third of the stewards, all honest, have seen. The next manifest follows from them (public_round.h).
//
//   MANIFEST   opens the round. Guests draw a unit in secret, train it, and send all stewards a seal.
//   SEALS      after the deadline, lists of the seals. From now on nobody can copy, so the guests open them.
//   OPENINGS   lists of the openings. The stewards fetch the updates of the units on which all copies agree.
//   CUT        who holds which update, and the stewards' own results: their unit, and replays. Each steward sums.
//
// The chain can decide a value before this peer has its lists, so applying lags behind deciding. A steward that lags by
// a manifest, or restarts, fetches the state that the newest manifest names, and goes on from there.
//
// Invariants, beside those of the rules
//   1. A steward votes for reports only if it holds their lists, with every seal signed by its guest.
//   2. It votes for a manifest only if it has derived the same bytes itself, the sum included.
//   3. It votes for the first manifest only if the mesh's council has adopted the run.
//   4. It takes seals until its own deadline, and tells guests to open only after the seals are decided.
//   5. A replay delays no report.
//   6. It votes for no manifest while it computes a unit again whose verdict differs from its own result.
#include "runs/train/public/steward.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/train/public/steward_parts.h"

// ---- queries ----

const struct public_stewards *steward_colleagues(const struct steward *s)
{
    if (s->has_head) return &s->head.stewards;
    return s->has_newest ? &s->newest.stewards : &s->spec.stewards;
}

uint32_t steward_own_index(const struct steward *s)
{
    return public_steward_index(steward_colleagues(s), &s->job->options->key->id);
}

uint64_t steward_height(const struct steward *s)
{
    return s->has_head ? public_height(s->head.round + (s->phase == PUBLIC_MANIFEST), s->phase) : 1;
}

bool steward_is_in_step(const struct steward *s)
{
    return steward_height(s) == chain_height(s->job->chain);
}

bool steward_manifest_at(void *own, uint64_t round, struct public_manifest *out)
{
    const struct steward *s = own;
    struct slice value, certificate;
    if (!s->has_newest || round > s->newest.round) return false;
    if (round == s->newest.round) {
        *out = s->newest;
        return true;
    }
    return chain_decision(s->job->chain, public_height(round, PUBLIC_MANIFEST), &value, &certificate) &&
           !public_manifest_decode(value, out);
}

bool steward_only_ends(const struct steward *s)
{
    return s->is_ended && !(s->has_inputs && s->has_block_key && s->head.model.trained);
}

void steward_take_block_key(struct steward *s, const struct core_hash *key, struct outbox *out)
{
    const struct core_hash hash = hash_bytes(key->bytes, CORE_HASH_SIZE);
    const struct core_hash record[2] = {s->job->run, *key};
    if (s->has_block_key || !hash_equal(&hash, &s->spec.block_key_hash)) return;
    s->block_key = *key;
    s->has_block_key = s->has_news = true;
    outbox_persist(out, RUN_PERSIST_ORDER, (struct slice){(const uint8_t *)record, sizeof record});
}

// ---- work ----

void steward_wake(struct steward *s, uint64_t at_ms)
{
    if (at_ms < s->wake_ms) s->wake_ms = at_ms;
}

bool steward_is_due(struct steward *s, const struct public_request *request)
{
    if (public_request_is_due(request, s->job->now_ms)) return true;
    if (!request->serial) steward_wake(s, request->retry_ms);
    return false;
}

void steward_request(struct steward *s, struct public_request *request, struct public_work *work, struct slice bytes,
                     struct outbox *out)
{
    uint8_t *payload = malloc(sizeof *work + bytes.size);
    check(payload);
    work->run = s->job->run;
    work->serial = ++s->serial;
    if (request) request->serial = work->serial;
    memcpy(payload, work, sizeof *work);
    if (bytes.size) memcpy(payload + sizeof *work, bytes.data, bytes.size);
    outbox_work(out, work->kind, payload, sizeof *work + bytes.size);
    free(payload);
}

void steward_add_sources(const struct steward *s, struct public_work *work, const struct core_id *first, uint64_t among)
{
    const struct public_stewards *stewards = steward_colleagues(s);
    const struct core_id *self = &s->job->options->key->id;
    if (first && !id_equal(first, self)) work->sources[work->source_count++] = *first;
    for (uint32_t k = 0; k < stewards->count && work->source_count < PUBLIC_SOURCES_MAX; k++) {
        const uint32_t i = (uint32_t)((k + s->serial) % stewards->count);
        const struct core_id *id = &stewards->ids[i];
        if (among >> i & 1 && !id_equal(id, self) && !(first && id_equal(id, first)))
            work->sources[work->source_count++] = *id;
    }
}

bool steward_request_ends(struct steward *s, struct public_request *request, const struct public_work_result *result)
{
    if (!public_request_ends(request, result, s->job->now_ms)) return false;
    if (result->err || s->failing == request) {
        s->failing = request;
        s->err = result->err;
        snprintf(s->why, sizeof s->why, "%s", result->err ? result->why : "");
    }
    return true;
}

// Gives up the requests of the round. Their results are ignored if they still come.
static void forget_round_requests(struct steward *s)
{
    s->get_state = s->put_state = s->put_list = s->model = s->train = s->sum = (struct public_request){0};
    memset(s->updates, 0, sizeof s->updates);
    if (s->failing != &s->inputs && s->failing != &s->replay && s->failing != &s->recheck) s->err = CORE_ERR_OK;
}

static void ask_again(void *own)
{
    struct steward *s = own;
    forget_round_requests(s);
    s->inputs = s->replay = s->recheck = (struct public_request){0};
    for (uint32_t i = 0; i < s->list_count; i++) s->lists[i].get = (struct public_request){0};
}

// ---- applying decided values ----

static void begin_phase(struct steward *s, enum public_phase phase)
{
    s->phase = phase;
    s->phase_ms = s->job->now_ms;
    s->has_news = true;
    steward_drop_lists(s);
}

// `state` is that of the newest manifest.
static void begin_round(struct steward *s, struct outbox *out)
{
    const struct public_stewards *before = steward_colleagues(s);
    if (memcmp(before, &s->newest.stewards, sizeof *before) != 0) {
        memset(s->colleagues, 0, sizeof s->colleagues);
        memset(s->differences, 0, sizeof s->differences);
    }
    public_round_free(&s->round);
    s->head = s->newest;
    s->head_hash = s->newest_hash;
    s->has_head = true;
    s->round = (struct public_round){
        .spec = &s->spec, .opener = &s->head, .state = &s->state, .history = {steward_manifest_at, s}};
    if (s->motion.serial <= s->head.motion_serial) s->motion = (struct public_motion){0};
    forget_round_requests(s);
    begin_phase(s, PUBLIC_SEALS);
    steward_begin_units(s);
    steward_clear_visitors(s);
    s->news++;
    steward_request(s, NULL, &(struct public_work){.kind = PUBLIC_WORK_DROP, .round = s->head.round}, (struct slice){0},
                    out);
    event_emit(&s->job->options->events, "public.round", EV_HASH("run", &s->job->run), EV_U64("round", s->head.round),
               EV_U64("units", s->head.units), EV_U64("guests", s->head.guests));
}

// False: it waits for the state.
static bool enter_newest(struct steward *s, struct outbox *out)
{
    const bool has_state = s->has_head && s->phase == PUBLIC_MANIFEST && s->next.round == s->newest.round &&
                           hash_equal(&s->next.state, &s->newest.state);
    if (has_state || s->newest.round == 0) {
        begin_round(s, out);
        return true;
    }
    if (s->put_state.serial && s->next.round == s->newest.round) return false;
    if (!hash_equal(&s->wanted_state, &s->newest.state)) s->get_state = (struct public_request){0};
    if (!steward_is_due(s, &s->get_state)) return false;
    struct public_work work = {
        .kind = PUBLIC_WORK_GET, .round = s->newest.round, .object = s->newest.state, .size_limit = PUBLIC_STATE_LIMIT};
    s->wanted_state = s->newest.state;
    steward_add_sources(s, &work, &s->newest.stewards.ids[s->serial % s->newest.stewards.count], UINT64_MAX);
    steward_request(s, &s->get_state, &work, (struct slice){0}, out);
    return false;
}

static void take_state(struct steward *s, const struct public_work_result *result, struct outbox *out)
{
    struct public_work_result checked = *result;
    struct public_state state = {0};
    if (!checked.err) checked.err = public_state_decode(result->bytes, &state);
    if (!steward_request_ends(s, &s->get_state, &checked) || checked.err ||
        !hash_equal(&s->wanted_state, &s->newest.state)) {
        public_state_free(&state);
        return;
    }
    public_state_free(&s->state);
    s->state = state;
    begin_round(s, out);
}

// Without memory, or with a damaged journal, the peer begins again from the manifest's state.
static void lose_head(struct steward *s, enum core_err err)
{
    enum { AGAIN_MS = 10000 };
    public_round_free(&s->round);
    public_state_free(&s->state);
    forget_round_requests(s);
    steward_drop_lists(s);
    s->has_head = false;
    s->get_state.retry_ms = s->job->now_ms + AGAIN_MS;
    s->wanted_state = s->newest.state;
    s->failing = &s->get_state;
    s->err = err;
    s->why[0] = '\0';
}

// False: it waits for the value's lists.
static bool apply_reports(struct steward *s, struct slice value)
{
    struct public_reports reports;
    struct public_list lists[PUBLIC_STEWARDS_MAX];
    enum core_err err = public_reports_decode(value, &s->head, steward_height(s), &reports);
    if (!err && steward_find_lists(s, &reports, lists) != CONSENSUS_VALID) return false;
    if (!err && s->phase == PUBLIC_SEALS) err = public_round_take_seals(&s->round, &reports, lists);
    if (!err && s->phase == PUBLIC_OPENINGS) err = public_round_take_openings(&s->round, &reports, lists);
    if (!err && s->phase == PUBLIC_CUT) {
        steward_note_holders(s, &reports);
        err = public_round_take_cut(&s->round, &reports, &s->next);
        if (!err) steward_find_differences(s, &reports);
    }
    if (err) {
        lose_head(s, err);
        return false;
    }
    s->news += s->phase == PUBLIC_SEALS;
    begin_phase(s, (enum public_phase)((s->phase + 1) % PUBLIC_PHASES));
    return true;
}

static void apply_decided(struct steward *s, struct outbox *out)
{
    struct slice value, certificate;
    for (bool goes_on = s->has_newest; goes_on;) {
        if (!s->has_head || s->head.round < s->newest.round)
            goes_on = enter_newest(s, out);
        else
            goes_on = chain_decision(s->job->chain, steward_height(s), &value, &certificate) && apply_reports(s, value);
    }
}

// ---- manifests ----

static void store_state(struct steward *s, struct outbox *out)
{
    if (!hash_is_zero(&s->next.state) || !steward_is_due(s, &s->put_state)) return;
    const size_t room = public_state_size(&s->state);
    uint8_t *bytes = malloc(room);
    check(bytes);
    struct writer w = writer_over(bytes, room);
    public_state_encode(&w, &s->state);
    check(!w.overflowed && w.size <= PUBLIC_STATE_LIMIT);
    steward_request(s, &s->put_state, &(struct public_work){.kind = PUBLIC_WORK_PUT, .round = s->next.round},
                    (struct slice){bytes, w.size}, out);
    free(bytes);
}

// Writes the manifest that this peer has derived for the height in progress. False: it isn't complete.
static bool write_own_manifest(const struct steward *s, struct writer *w)
{
    if (!s->has_newest) {
        struct public_manifest first;
        public_manifest_first(&first, &s->spec, &s->job->run);
        public_manifest_encode(w, &first);
        return s->is_approved && (s->is_ended || (s->has_inputs && s->has_block_key));
    }
    if (!steward_is_in_step(s) || s->phase != PUBLIC_MANIFEST || hash_is_zero(&s->next.state)) return false;
    public_manifest_encode(w, &s->next);
    return !s->rechecks && (s->has_sum || !public_manifest_steps(&s->next));
}

static void propose_manifest(struct steward *s, struct outbox *out)
{
    uint8_t bytes[PUBLIC_MANIFEST_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    if (!chain_offered(s->job->chain) && write_own_manifest(s, &w))
        chain_offer(s->job->chain, (struct slice){bytes, w.size}, s->job->now_ms, out);
}

// ---- the chain's callbacks ----

static bool follows(void *own, uint64_t height, struct slice value)
{
    const struct steward *s = own;
    if (public_phase_of(height) != PUBLIC_MANIFEST) {
        struct public_reports reports;
        return !public_reports_decode(value, &s->newest, height, &reports);
    }
    struct public_manifest m;
    if (public_manifest_decode(value, &m)) return false;
    const bool fits = m.model.tensors == s->spec.training.tensors && m.rules == s->spec.rules;
    return fits && hash_equal(&m.run, &s->job->run) && m.round == public_round_of(height) &&
           hash_equal(&m.previous, &s->newest_hash);
}

static enum consensus_validity judge(void *own, uint64_t height, struct slice value)
{
    struct steward *s = own;
    if (public_phase_of(height) == PUBLIC_MANIFEST) {
        uint8_t bytes[PUBLIC_MANIFEST_LIMIT];
        struct writer w = writer_over(bytes, sizeof bytes);
        if (!follows(own, height, value)) return CONSENSUS_INVALID;
        if (!write_own_manifest(s, &w)) return CONSENSUS_UNKNOWN;
        return w.size == value.size && !memcmp(bytes, value.data, w.size) ? CONSENSUS_VALID : CONSENSUS_INVALID;
    }
    struct public_reports reports;
    struct public_list lists[PUBLIC_STEWARDS_MAX];
    if (public_reports_decode(value, &s->newest, height, &reports)) return CONSENSUS_INVALID;
    return steward_is_in_step(s) ? steward_find_lists(s, &reports, lists) : CONSENSUS_UNKNOWN;
}

static enum core_err load(void *own, uint64_t height, struct slice value, const struct core_hash *hash,
                          struct slice state, uint64_t now_ms, struct outbox *out)
{
    struct steward *s = own;
    (void)now_ms;
    (void)out;
    if (state.size || public_manifest_decode(value, &s->newest) ||
        height != public_height(s->newest.round, PUBLIC_MANIFEST))
        return CORE_ERR_MALFORMED;
    s->newest_hash = *hash;
    s->has_newest = true;
    chain_enter(s->job->chain, s->newest.stewards.ids, s->newest.stewards.count, false);
    return CORE_ERR_OK;
}

// A manifest is all that the chain needs to go on from.
static bool save(void *own, struct writer *w)
{
    (void)w;
    return public_phase_of(chain_count(((const struct steward *)own)->job->chain)) == PUBLIC_MANIFEST;
}

static void decided(void *own, uint64_t height, struct slice value, const struct core_hash *hash, uint64_t now_ms,
                    struct outbox *out)
{
    if (public_phase_of(height) != PUBLIC_MANIFEST) return;
    const enum core_err err = load(own, height, value, hash, (struct slice){0}, now_ms, out);
    check(!err);
}

static uint32_t electorate(void *own, struct slice value, struct core_id members[LEDGER_MEMBERS_MAX])
{
    struct public_manifest m;
    (void)own;
    if (public_manifest_decode(value, &m)) return 0;
    memcpy(members, m.stewards.ids, m.stewards.count * sizeof *members);
    return m.stewards.count;
}

static bool is_quiet(void *own)
{
    const struct steward *s = own;
    return s->has_head && steward_is_in_step(s) && steward_report_due_ms(s) == UINT64_MAX;
}

// ---- the job ----

static void fetch_inputs(struct steward *s, struct outbox *out)
{
    const bool is_useless = s->has_newest && s->newest.stage == PUBLIC_FINISHED && !s->newest.model.trained;
    if (s->has_inputs || is_useless || !(s->is_approved || s->has_newest)) return;
    if (!steward_is_due(s, &s->inputs)) return;
    struct public_work work = {.kind = PUBLIC_WORK_INPUTS};
    steward_add_sources(s, &work, s->has_newest ? NULL : &s->spec.training.creator, UINT64_MAX);
    steward_request(s, &s->inputs, &work, (struct slice){0}, out);
}

static void advance(void *own, uint64_t now_ms, struct outbox *out)
{
    struct steward *s = own;
    struct chain *chain = s->job->chain;
    uint64_t height;
    do {
        const bool may_propose = chain_advance(chain, now_ms, out);
        height = chain_height(chain);
        s->wake_ms = UINT64_MAX;
        if (!job_member(s->job)) break;
        fetch_inputs(s, out);
        apply_decided(s, out);
        if (s->has_head && s->head.round == s->newest.round) {
            if (s->phase == PUBLIC_MANIFEST) store_state(s, out);
            steward_advance_units(s, out);
        }
        if (s->has_news) {
            s->has_news = false;
            chain_recheck(chain, now_ms, out);
        }
        if (s->has_head) steward_advance_reports(s, may_propose, out);
        if (may_propose && chain_height(chain) == height) propose_manifest(s, out);
        steward_send_notes(s, out);
        steward_tell_guests(s, out);
    } while (chain_height(chain) != height && !chain_frozen(chain));
    chain_evidence_tell(chain, out);
}

static void take_work(struct steward *s, const struct public_work_result *result, struct outbox *out)
{
    s->has_news = true;
    if (steward_request_ends(s, &s->inputs, result)) {
        struct reader r = reader_over(result->bytes.data, result->bytes.size);
        const struct core_hash key = read_hash(&r);
        s->has_inputs = !result->err;
        if (reader_finished(&r)) steward_take_block_key(s, &key, out);
    } else if (steward_request_ends(s, &s->put_state, result)) {
        if (!result->err) s->next.state = result->object;
    } else if (s->get_state.serial && s->get_state.serial == result->serial) {
        take_state(s, result, out);
    } else {
        steward_take_list_work(s, result);
        steward_take_unit_work(s, result);
    }
}

// False: the event has changed nothing that `advance` looks at.
static bool take_message(struct steward *s, const struct steward_event *e, struct outbox *out)
{
    const bool is_note = e->message->type == MESSAGE_STEWARD_NOTE;
    const uint32_t opened = s->opened;
    const enum core_err err = is_note ? steward_take_note(s, &e->from, &e->message->steward_note, out)
                                      : steward_take_guest_message(s, e, out);
    if (e->refusal) *e->refusal = err;
    return is_note || (s->opened != opened && s->opened == s->round.entry_count) || s->wake_ms <= s->job->now_ms;
}

static void take_event(void *own, const void *event, uint64_t now_ms, struct outbox *out)
{
    struct steward *s = own;
    const struct steward_event *e = event;
    switch (e->kind) {
    case STEWARD_WORK_DONE: take_work(s, e->result, out); break;
    case STEWARD_MESSAGE:
        if (!take_message(s, e, out)) return;
        break;
    case STEWARD_GUEST_GONE: steward_guest_gone(s, &e->from); return;
    case STEWARD_APPROVED:
        s->has_news |= !s->is_approved;
        s->has_news |= e->is_ended && !s->is_ended;
        s->is_approved = true;
        s->is_ended |= e->is_ended;
        break;
    case STEWARD_MIRRORS:
        s->news += !hash_equal(&s->mirrors, &e->mirrors);
        s->mirrors = e->mirrors;
        break;
    case STEWARD_MOTION:
        if (e->motion.serial > s->newest.motion_serial) s->motion = e->motion;
        break;
    case STEWARD_SUSPECT:
        s->has_owners_result = false;
        steward_suspect(s, SUSPECT_OF_OWNER, e->round, e->unit, NULL);
        break;
    }
    advance(own, now_ms, out);
}

static enum core_err read_spec(struct slice description, void *spec, struct core_hash *run)
{
    return public_spec_decode(description, spec, run);
}

static enum core_err open_job(struct job *job, uint64_t now_ms)
{
    struct steward *s = calloc(1, sizeof *s);
    struct core_hash run;
    if (!s) return CORE_ERR_NO_MEMORY;
    const enum core_err err = public_spec_decode(job->description, &s->spec, &run);
    check(!err);
    job->own = s;
    job->model = LEDGER_BYZANTINE;
    job->obeys_only_votes = true;
    s->job = job;
    s->wake_ms = now_ms;
    s->block_key = public_block_key(job->options->key, s->spec.training.created_ms);
    const struct core_hash hash = hash_bytes(s->block_key.bytes, CORE_HASH_SIZE);
    s->has_block_key = hash_equal(&hash, &s->spec.block_key_hash);
    if (!s->has_block_key) s->block_key = (struct core_hash){0};
    return CORE_ERR_OK;
}

static void close_job(void *own)
{
    struct steward *s = own;
    steward_drop_lists(s);
    steward_free_visitors(s);
    public_round_free(&s->round);
    public_state_free(&s->state);
    free(s);
}

static void genesis(void *own, uint64_t now_ms, struct outbox *out)
{
    const struct steward *s = own;
    chain_enter(s->job->chain, s->spec.stewards.ids, s->spec.stewards.count, false);
    chain_begin(s->job->chain, &s->job->run, now_ms, out);
}

static enum core_err restore(void *own, uint32_t kind, struct slice record)
{
    struct steward *s = own;
    if (kind != RUN_PERSIST_ORDER) return CORE_ERR_OK;
    const struct core_hash hash = hash_bytes(record.data, record.size);
    if (record.size != CORE_HASH_SIZE || !hash_equal(&hash, &s->spec.block_key_hash)) return CORE_ERR_MALFORMED;
    memcpy(s->block_key.bytes, record.data, CORE_HASH_SIZE);
    s->has_block_key = true;
    return CORE_ERR_OK;
}

static uint64_t next_ms(const void *own)
{
    return ((const struct steward *)own)->wake_ms;
}

static void get_status(const void *own, struct job_status *status)
{
    const struct steward *s = own;
    const bool is_finished = s->has_newest && s->newest.stage == PUBLIC_FINISHED;
    *status =
        (struct job_status){.state = is_finished ? RUN_DONE : RUN_RUNNING, .created_ms = s->spec.training.created_ms};
}

const struct job_kind public_kind = {
    .name = "public",
    .number = PUBLIC_KIND,
    .concurrent = true,
    .spec_size = sizeof(struct public_spec),
    .read = read_spec,
    .open = open_job,
    .close = close_job,
    .genesis = genesis,
    .restore = restore,
    .ask_again = ask_again,
    .advance = advance,
    .next_ms = next_ms,
    .get_status = get_status,
    .work_done = take_event,
    .chain = {.judge = judge,
              .follows = follows,
              .decided = decided,
              .electorate = electorate,
              .is_quiet = is_quiet,
              .save = save,
              .load = load},
};
