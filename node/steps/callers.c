// Callers: the programs of this machine whose steps this peer leads. Their frames become requests to the machine, and
// its effects become their answers (stepping.h). Answers wait in a queue while the program doesn't read.
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/text.h"
#include "gossip/gossip.h"
#include "node/control/app.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/protocol.h"
#include "node/steps/loops.h"
#include "node/steps/stepping.h"
#include "client/refusal.h"

enum {
    SESSION_BYTES = 256 << 10,  // that wait in the program's session, above which answers wait here
    NOTES_BYTES = 4 << 20,      // of waiting answers, above which notes are dropped
    TEXT_SIZE = 1000,
    MEMBERS_MAX = FRAME_TEXT_LIMIT / CORE_HASH_SIZE,
};

struct collection {
    struct collection *next;
    uint32_t number, shards;
    enum frame_form form;
    bool is_source;           // the program has its bytes
    bool released;            // the program has yet to hear of that
    bool is_offers;           // the machine doesn't know it
    struct holders *holders;  // of offers, and of all that is made from them; else NULL
};

struct open_step {
    struct open_step *next;
    uint64_t number;
    uint64_t call;  // 0: cancelled
    uint32_t kind;
    struct holders *holders;
    struct slice arguments;  // the end of ..
    uint8_t work[];
};

struct queued_answer {
    struct queued_answer *next;
    struct client_frame frame;
    uint8_t data[];
};

struct caller {
    struct caller *next;
    struct stepping *all;
    struct app *app;
    uint64_t connection, steps_made;
    struct collection *collections;
    struct open_step *steps;
    struct queued_answer *answers, **answers_end;
    uint64_t answer_bytes;
};

// ---- answers ----

static bool has_room(const struct caller *c)
{
    const struct session *s = c->app->session;
    return s->output_used < SESSION_BYTES && s->file_count < SESSION_FILES_MAX / 4;
}

static void answer(struct caller *c, struct client_frame *f)
{
    if (!c->answers && has_room(c)) {
        app_send(c->app, f);
        return;
    }
    struct queued_answer *a = malloc(sizeof *a + f->data.size);
    if (!a) {
        app_fail(c->app, f->call, MYCEL_NO_MEMORY, "the peer is out of memory for the answer");
        return;
    }
    *a = (struct queued_answer){.frame = *f};
    if (f->data.size) a->frame.data.data = memcpy(a->data, f->data.data, f->data.size);
    *(c->answers ? c->answers_end : &c->answers) = a;
    c->answers_end = &a->next;
    c->answer_bytes += sizeof *a + f->data.size;
}

bool callers_can_flush(const struct stepping *all)
{
    for (const struct caller *c = all->callers; c; c = c->next)
        if (c->answers && has_room(c)) return true;
    return false;
}

void callers_flush(struct stepping *all)
{
    for (struct caller *c = all->callers; c; c = c->next) {
        for (struct queued_answer *a; (a = c->answers) && has_room(c); free(a)) {
            c->answers = a->next;
            c->answer_bytes -= sizeof *a + a->frame.data.size;
            app_send(c->app, &a->frame);
        }
    }
}

__attribute__((format(printf, 4, 5))) static void fail(struct caller *c, uint64_t call, enum mycel_error err,
                                                       const char *format, ...)
{
    char text[TEXT_SIZE];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    text_mend(text);
    answer(c, &(struct client_frame){
                  .type = FRAME_DONE, .error = err, .call = call, .data = {(const uint8_t *)text, strlen(text)}});
}

static void tell_released(struct caller *c, uint64_t call)
{
    for (struct collection **at = &c->collections, *one; (one = *at);) {
        if (!one->released) {
            at = &one->next;
            continue;
        }
        struct client_frame f = {.type = FRAME_RELEASED, .error = FRAME_MORE, .call = call, .released = {one->number}};
        if (one->is_source) answer(c, &f);
        *at = one->next;
        holders_release(one->holders);
        free(one);
    }
}

// ---- lookup ----

static struct caller *caller_of_app(const struct stepping *all, const struct app *app)
{
    struct caller *c = all->callers;
    while (c && c->app != app) c = c->next;
    return c;
}

static struct caller *caller_of_connection(const struct stepping *all, uint64_t connection)
{
    struct caller *c = all->callers;
    while (c && c->connection != connection) c = c->next;
    return c;
}

uint64_t callers_waiting_bytes(const struct stepping *all, uint64_t connection)
{
    const struct caller *c = caller_of_connection(all, connection);
    return c ? c->answer_bytes : 0;
}

// NULL: the call has failed.
static struct caller *caller_open(struct stepping *all, struct app *app, uint64_t call)
{
    struct caller *c = caller_of_app(all, app);
    if (c) return c;
    if (all->machine && (c = malloc(sizeof *c))) {
        *c = (struct caller){.next = all->callers, .all = all, .app = app};
        random_bytes(&c->connection, sizeof c->connection);
        stepping_tell_members(all);
        if (!steps_connect(all->machine, c->connection)) return all->callers = c;
    }
    free(c);
    app_fail(app, call, MYCEL_NO_MEMORY, "the peer is out of memory for steps");
    return NULL;
}

static struct collection *collection_of(const struct caller *c, uint32_t number)
{
    struct collection *one = c ? c->collections : NULL;
    while (one && one->number != number) one = one->next;
    return one;
}

static struct open_step **step_of(struct caller *c, uint64_t number)
{
    struct open_step **at = &c->steps;
    while (*at && (*at)->number != number) at = &(*at)->next;
    return at;
}

// ---- collections ----

static bool collection_add(struct caller *c, uint32_t number, enum frame_form form, uint32_t shards, bool is_source)
{
    struct collection *one = malloc(sizeof *one);
    if (!one) return false;
    *one = (struct collection){c->collections, number, shards, form, .is_source = is_source};
    c->collections = one;
    return true;
}

void callers_open_collection(void *own, struct app *app, const struct client_frame *f)
{
    const struct frame_collection_open *o = &f->collection_open;
    struct caller *c = caller_open(own, app, f->call);
    if (!c) return;
    if (o->form < FRAME_FORM_ROWS || o->form > FRAME_FORM_WHOLE || !o->count || o->count > INT64_MAX) {
        fail(c, f->call, MYCEL_USAGE, "a collection needs at least one row or item");
        return;
    }
    const uint64_t shards = frame_shard_count(o->form, o->count);
    if (shards > FRAME_SHARDS_MAX) {
        fail(c, f->call, MYCEL_LIMIT, "a collection has at most %d items, not %llu: put several into each",
             FRAME_SHARDS_MAX, (unsigned long long)shards);
        return;
    }
    const struct steps_collection declared = {
        .number = o->collection, .shards = (uint32_t)shards, .bytes = o->bytes, .shared = o->form == FRAME_FORM_WHOLE};
    enum core_err err = steps_declare(stepping_machine(own), c->connection, &declared);
    if (!err && !collection_add(c, o->collection, o->form, declared.shards, true)) err = CORE_ERR_NO_MEMORY;
    stepping_settle(own);
    if (err)
        fail(c, f->call, MYCEL_LIMIT, "the peer can't take the collection: %s", core_error_text(err));
    else
        answer(c, &(struct client_frame){.type = FRAME_DONE, .call = f->call});
}

void callers_add_offers(struct stepping *all, struct app *app, uint64_t call, uint32_t number, struct holders *holders)
{
    struct caller *c = caller_open(all, app, call);
    if (!c) return;
    if (!holders || collection_of(c, number) || !collection_add(c, number, FRAME_FORM_ITEMS, holders->count, false)) {
        fail(c, call, MYCEL_NO_MEMORY, "the peer can't take the collection");
        return;
    }
    c->collections->is_offers = true;
    c->collections->holders = holders_hold(holders);
    answer(c, &(struct client_frame){.type = FRAME_DONE, .call = call});
}

void callers_close_collection(void *own, struct app *app, const struct client_frame *f)
{
    struct caller *c = caller_of_app(own, app);
    if (!c) {
        app_done(app, f->call);
        return;
    }
    struct collection *one = collection_of(c, f->collection_close.collection);
    if (one && one->is_offers) one->released = true;
    steps_forget(stepping_machine(own), c->connection, f->collection_close.collection);
    stepping_settle(own);
    tell_released(c, f->call);
    answer(c, &(struct client_frame){.type = FRAME_DONE, .call = f->call});
}

uint32_t callers_source_form(const struct stepping *all, uint64_t connection, uint32_t collection, uint32_t shard)
{
    const struct collection *one = collection_of(caller_of_connection(all, connection), collection);
    return one && one->is_source && !one->released && shard < one->shards ? one->form : 0;
}

uint64_t callers_want(struct stepping *all, uint64_t connection, uint32_t collection, uint32_t shard, uint64_t call)
{
    struct caller *c = caller_of_connection(all, connection);
    struct client_frame f = {.type = FRAME_SHARD_WANT, .error = FRAME_MORE, .shard_want = {collection, shard}};
    for (const struct open_step *s = c ? c->steps : NULL; s; s = s->next) {
        if (call && s->call == call) return call;
        if (s->call) f.call = s->call;
    }
    if (f.call) answer(c, &f);
    return f.call;
}

void callers_take_shard(void *own, struct app *app, const struct client_frame *f)
{
    const struct caller *c = caller_of_app(own, app);
    uint64_t bytes;
    if (frame_memory_size(app->file, &bytes) || !(fcntl(app->file, F_GET_SEALS) & F_SEAL_WRITE))
        app->session->phase = SESSION_ENDING;  // the library never sends such a file
    else if (c)
        pulls_supply(own, c->connection, &f->shard, app->file, bytes);
}

// ---- starting a step ----

// A STEP frame as the machine takes it.
struct request_of_step {
    struct steps_step step;
    struct work_head head;
    uint32_t inputs[STEP_INPUTS_MAX];
    struct steps_collection outputs[STEP_OUTPUTS_MAX];
    struct core_id members[MEMBERS_MAX];
};

// Returns what is wrong; NULL: nothing.
static const char *read_inputs(const struct caller *c, const struct frame_step *f, struct request_of_step *q)
{
    struct reader r = reader_over(f->inputs.data, f->inputs.size);
    bool split = false;
    q->step.inputs = q->inputs;
    q->step.shards = f->shards;
    if (f->inputs.size / 4 > STEP_INPUTS_MAX) return "a step has too many inputs";
    while (r.size - r.at >= 4) {
        const struct collection *one = collection_of(c, read_u32(&r));
        if (!one) return "a collection of the step is closed";
        q->head.whole |= (uint64_t)(one->form == FRAME_FORM_WHOLE) << q->step.input_count;
        if (!one->is_offers) q->inputs[q->step.input_count++] = one->number;
        if (one->form == FRAME_FORM_WHOLE) continue;
        if (split && one->holders != q->head.holders) return "offers go into a step only with what was made from them";
        q->head.holders = one->holders;
        if (split && one->shards != q->step.shards) return "the collections of a step must be equally long";
        // Items differ in cost, so those that nobody holds go to whoever is free.
        q->step.dealt |= one->form == FRAME_FORM_ITEMS && f->kind != FRAME_KIND_PLACE;
        q->step.shards = one->shards;
        split = true;
    }
    return q->step.shards && q->step.shards <= FRAME_SHARDS_MAX ? NULL : "a step has 1 to 65536 shards";
}

static const char *read_step(struct caller *c, const struct frame_step *f, struct request_of_step *q)
{
    struct reader r = reader_over(f->outputs.data, f->outputs.size);
    const char *wrong = read_inputs(c, f, q);
    const uint32_t outputs = (uint32_t)(f->outputs.size / 8);
    if (wrong) return wrong;
    if (outputs > STEP_OUTPUTS_MAX || (outputs && f->kind == FRAME_KIND_PLACE)) return "a step has too many outputs";
    q->head.kind = f->kind;
    q->head.shards = q->step.shards;
    q->head.output_count = q->step.output_count = outputs;
    for (uint32_t k = 0; k < outputs; k++) {
        q->head.output_row_bytes[k] = read_u64(&r);
        q->outputs[k] = (struct steps_collection){.number = f->first_output + k, .shards = q->step.shards};
    }
    q->step.outputs = q->outputs;
    q->step.only_count = (uint32_t)(f->members.size / CORE_HASH_SIZE);
    q->step.only = q->step.only_count ? memcpy(q->members, f->members.data, f->members.size) : NULL;
    q->step.each = f->flags & FRAME_STEP_EACH;
    q->step.program = (f->program ? f->program : q->inputs[0]) * FRAME_KINDS + f->kind;
    q->step.number = ++c->steps_made;
    if (!q->head.holders) return NULL;
    return c->all->kinds[f->kind]->code ? holders_pin(q->head.holders, &q->step) : "such a step takes no offers";
}

static enum core_err start_step(struct caller *c, const struct client_frame *f, struct request_of_step *q)
{
    struct open_step *open = malloc(sizeof *open + WORK_HEAD_MAX + f->data.size);
    if (!open) return CORE_ERR_NO_MEMORY;
    *open = (struct open_step){.next = c->steps, .number = q->step.number, .call = f->call, .kind = f->step.kind};
    struct writer w = writer_over(open->work, WORK_HEAD_MAX + f->data.size);
    // The machine places shards without any work, but whole collections only for a step that runs.
    const bool has_split_input = (uint32_t)__builtin_popcountll(q->head.whole) < q->step.input_count;
    if (f->step.kind != FRAME_KIND_PLACE || !has_split_input) {
        work_head_write(&w, &q->head);
        open->arguments = (struct slice){w.data + w.size, f->data.size};
        if (f->data.size) write_bytes(&w, f->data.data, f->data.size);
    }
    q->step.work = (struct slice){w.data, w.size};
    const enum core_err err = steps_start(stepping_machine(c->all), c->connection, &q->step);
    if (err) {
        free(open);
        return err;
    }
    c->steps = open;
    open->holders = holders_hold(q->head.holders);
    for (uint32_t k = 0; k < q->step.output_count; k++) {
        const enum frame_form form = q->head.output_row_bytes[k] ? FRAME_FORM_ROWS : FRAME_FORM_ITEMS;
        if (collection_add(c, q->outputs[k].number, form, q->step.shards, false))
            c->collections->holders = holders_hold(open->holders);
        else
            steps_cancel(c->all->machine, c->connection, open->number);
    }
    return CORE_ERR_OK;
}

void callers_start_step(void *own, struct app *app, const struct client_frame *f)
{
    struct stepping *all = own;
    struct request_of_step q = {0};
    struct caller *c = caller_open(all, app, f->call);
    if (!c) return;
    if (!loops_begin(all, c->connection, app)) {
        fail(c, f->call, MYCEL_CANCELLED, "this program's steps were cancelled on the page of 'mycel open'");
        return;
    }
    if (f->step.kind >= FRAME_KINDS || !all->kinds[f->step.kind]) {
        fail(c, f->call, MYCEL_UNSUPPORTED, "this machine's peer doesn't know this kind of step; upgrade it");
        return;
    }
    const char *wrong = read_step(c, &f->step, &q);
    const enum core_err err = wrong ? CORE_ERR_USAGE : start_step(c, f, &q);
    if (wrong || err == CORE_ERR_NOT_FOUND)
        fail(c, f->call, MYCEL_USAGE, "%s", wrong ? wrong : "a collection of the step is closed");
    else if (err)
        fail(c, f->call, MYCEL_LIMIT, "the peer can't start the step: %s", core_error_text(err));
    pulls_wake(all);  // a supply may have waited for a call to ask by
    stepping_settle(all);
}

// ---- a step's end ----

static const char *size_text(uint64_t bytes, char text[32])
{
    const bool giga = bytes >= 1000000000;
    snprintf(text, 32, "%.*f %s", giga ? 2 : 1, (double)bytes / (giga ? 1e9 : 1e6), giga ? "GB" : "MB");
    return text;
}

static void explain_failure(struct caller *c, uint64_t call, const struct steps_effect *e)
{
    char why[STEPS_WHY_SIZE], member[64] = "a member", needed[32], available[32];
    const int size = e->bytes.size < sizeof why ? (int)e->bytes.size : (int)sizeof why - 1;
    snprintf(why, sizeof why, "%.*s", size, size ? (const char *)e->bytes.data : "");
    if (!text_is_plain(why, strlen(why))) snprintf(why, sizeof why, "gave an invalid reason");
    const bool named = !sodium_is_zero(e->member.bytes, sizeof e->member.bytes);
    if (named) member_name(c->all->parts->protocol->peer, &e->member, member);
    if (e->outcome == STEPS_FULL && refusal_of(why) == REFUSAL_NO_FILES)
        fail(c, call, MYCEL_LIMIT,
             "%s %s, and each shard takes one; put several items into each shard, or raise its 'ulimit -Hn'", member,
             why);
    else if (e->outcome == STEPS_FULL)
        fail(c, call, MYCEL_LIMIT,
             "the data needs %s of memory, and the members lend %s for it; close other collections, or lend more "
             "with 'mycel lend tasks'",
             size_text(e->needed, needed), size_text(e->available, available));
    else if (e->outcome == STEPS_CHANGED)
        fail(c, call, MYCEL_MISMATCH, "shard %u was needed again, and has changed: %s", e->shard,
             callers_source_form(c->all, c->connection, e->collection, 0)
                 ? "keep an array or file unchanged while its collection is open"
                 : "the function or kernel that made it must give the same bytes each time");
    else if (e->outcome == STEPS_REFUSED && why[0] && refusal_of(why) != REFUSAL_LENDS_NOTHING)
        fail(c, call, MYCEL_REFUSED, "no member can run the step: %s %s", member, why);
    else if (e->outcome == STEPS_REFUSED)
        fail(c, call, MYCEL_REFUSED, "no member accepts tasks; run 'mycel lend tasks' on some");
    else if (e->outcome == STEPS_CANCELLED)
        fail(c, call, MYCEL_CANCELLED, "the step was cancelled");
    else
        fail(c, call, MYCEL_MEMBER_LOST, "shard %u was lost 3 times, at last on %s%s%s", e->shard, member,
             why[0] ? ": " : "", why);
}

static void send_total(struct caller *c, const struct open_step *s, struct slice aggregate)
{
    const struct step_kind *kind = c->all->kinds[s->kind];
    struct client_frame f = {.type = FRAME_TOTAL, .call = s->call, .data = aggregate};
    const bool converts = kind && kind->total && aggregate.size;
    const enum core_err err = converts ? kind->total(s->arguments, aggregate, &f.data) : CORE_ERR_OK;
    if (err == CORE_ERR_TOO_LARGE)
        fail(c, s->call, MYCEL_LIMIT, "%s 1,048,576 keys or 2,097,152 numbers", refusal_words(REFUSAL_TOTAL_TOO_LARGE));
    else if (err)
        fail(c, s->call, MYCEL_NO_MEMORY, "the peer can't make the total: %s", core_error_text(err));
    else
        answer(c, &f);
    if (converts && !err) free((void *)(uintptr_t)f.data.data);
}

static void end_step(struct caller *c, const struct open_step *s, const struct steps_effect *e)
{
    struct client_frame f = {.type = FRAME_STEP_FAULT, .call = s->call, .data = e->bytes};
    f.step_fault.shard = e->shard;
    memcpy(f.step_fault.member.bytes, e->member.bytes, CORE_HASH_SIZE);
    tell_released(c, s->call);
    char text[OFFER_TEXT_SIZE];
    if (e->outcome == STEPS_OK && s->holders && !e->members)
        fail(c, s->call, MYCEL_MEMBER_LOST, "no holder of '%s' has counted", s->holders->name);
    else if (e->outcome == STEPS_OK)
        send_total(c, s, e->bytes);
    else if (e->outcome == STEPS_ERROR || e->outcome == STEPS_FAULT)
        answer(c, &f);
    else if (s->holders && !id_is_zero(&e->member))
        fail(c, s->call, holders_explain(c->all, s->holders, e, text), "%s", text);
    else
        explain_failure(c, s->call, e);
}

// A lost holder stays out, so that later steps don't wait for it. One that refuses is asked again.
static void tell_skipped(struct caller *c, const struct open_step *s, const struct steps_effect *e)
{
    char why[STEPS_WHY_SIZE];
    holders_why(e, why);
    struct client_frame f = {.type = FRAME_STEP_NOTE, .error = FRAME_MORE, .call = s->call};
    f.step_note.what = FRAME_NOTE_MISSING;
    f.data = (struct slice){(const uint8_t *)why, strlen(why)};
    memcpy(f.step_note.member.bytes, s->holders->ids[e->shard].bytes, CORE_HASH_SIZE);
    if (e->outcome == STEPS_LOST) s->holders->present[e->shard] = (struct core_id){0};
    answer(c, &f);
}

void callers_perform(struct stepping *all, const struct steps_effect *e)
{
    struct caller *c = caller_of_connection(all, e->caller.connection);
    struct collection *released = e->kind == STEPS_RELEASE ? collection_of(c, e->collection) : NULL;
    if (released) released->released = true;
    struct open_step **at = c && e->kind != STEPS_RELEASE ? step_of(c, e->step) : NULL, *s = at ? *at : NULL;
    if (s && s->call && e->kind == STEPS_ANSWER) {
        struct client_frame f = {.type = FRAME_STEP_VALUE, .error = FRAME_MORE, .call = s->call, .data = e->bytes};
        f.step_value.shard = e->shard;
        memcpy(f.step_value.member.bytes, e->member.bytes, CORE_HASH_SIZE);
        answer(c, &f);
    } else if (s && s->call && e->kind == STEPS_SKIPPED) {
        tell_skipped(c, s, e);
    } else if (s && e->kind == STEPS_DONE) {
        *at = s->next;
        if (s->call) end_step(c, s, e);
        if (s->kind != FRAME_KIND_PLACE || e->outcome != STEPS_OK) loops_done(all, e);
        holders_release(s->holders);
        free(s);
        pulls_wake(all);  // shards that were wanted by its call need another
    }
}

void callers_note(struct stepping *all, const struct core_id *from, const struct message *m)
{
    struct caller *c = caller_of_connection(all, m->step_note.connection);
    const struct open_step *s = c ? *step_of(c, m->step_note.step) : NULL;
    if (!s || !s->call || c->answer_bytes > NOTES_BYTES || m->bulk.size > frame_info(FRAME_STEP_NOTE)->limit) return;
    if (m->step_note.what == FRAME_NOTE_MISSING || (s->holders && !holders_have(s->holders, from))) return;
    struct client_frame f = {.type = FRAME_STEP_NOTE, .error = FRAME_MORE, .call = s->call, .data = m->bulk};
    f.step_note.what = (uint32_t)m->step_note.what;
    memcpy(f.step_note.member.bytes, from->bytes, CORE_HASH_SIZE);
    answer(c, &f);
}

void callers_cancel(void *own, struct app *app, uint64_t call)
{
    struct caller *c = caller_of_app(own, app);
    struct open_step *s = c && call ? c->steps : NULL;
    while (s && s->call != call) s = s->next;
    if (!s) return;
    s->call = 0;
    steps_cancel(stepping_machine(own), c->connection, s->number);
    stepping_settle(own);
}

void callers_cancel_all(struct stepping *all, uint64_t connection)
{
    const struct caller *c = caller_of_connection(all, connection);
    for (const struct open_step *s = c ? c->steps : NULL; s; s = s->next)
        steps_cancel(stepping_machine(all), connection, s->number);
    stepping_settle(all);
}

void callers_detach(void *own, struct app *app)
{
    struct stepping *all = own;
    struct caller **at = &all->callers, *c;
    while ((c = *at) && c->app != app) at = &c->next;
    if (!c) return;
    *at = c->next;
    loops_detach(all, c->connection);
    if (all->machine) steps_disconnect(stepping_machine(all), c->connection);
    for (const struct collection *one = c->collections; one; one = one->next) holders_release(one->holders);
    for (const struct open_step *s = c->steps; s; s = s->next) holders_release(s->holders);
    for (struct collection *one; (one = c->collections); free(one)) c->collections = one->next;
    for (struct open_step *s; (s = c->steps); free(s)) c->steps = s->next;
    for (struct queued_answer *a; (a = c->answers); free(a)) c->answers = a->next;
    free(c);
    pulls_wake(all);
    all->unsettled = true;  // the peer may be closing, so the effects wait for the next turn
}
