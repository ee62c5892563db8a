#include <stdlib.h>

#include "core/check.h"
#include "llm/model/answer/answer_parts.h"
#include "llm/model/inputs.h"
#include "llm/model/places.h"

// Rows of a long text that go to others at once, so that all of them compute: the next ones follow at their heels.
enum { PIECE = 32 };

static void plan_rows(struct plan *plan, struct answer *a, uint32_t rows, bool guessed)
{
    plan->spans[plan->count] = (struct forward_span){.sequences = 1,
                                                     .rows = rows,
                                                     .first = a->state.read,
                                                     .second = a->outputs.second,
                                                     .adapter = a->adapter,
                                                     .cache = &a->state.cache,
                                                     .past = &a->state.past};
    answer_state_go_on(&a->state, rows, guessed);
    plan->answers[plan->count++] = a;
    plan->rows += rows;
}

// Tokens that it has yet to read, with those that are guessed.
static uint32_t waiting_of(const struct answer *a)
{
    return a->expected - a->state.read;
}

// Of texts with more than `longest` rows to read: none.
static void make_plan(const struct answer_reader *r, struct answer *const *answers, uint32_t count, uint32_t longest,
                      struct plan *plan)
{
    uint32_t left = r->prompt_rows ? r->prompt_rows : r->rows;
    for (uint32_t i = 0; i < count; i++) {
        struct answer *a = answers[i];
        const uint32_t waiting = waiting_of(a), share = (r->rows - plan->rows) / (count - i);
        const bool prompt = a->length > a->state.read + 1;
        uint32_t rows = waiting < share ? waiting : share;
        if (prompt && rows > left) rows = left;
        if (prompt) left -= rows;
        check(a->reader == r);
        if (rows && waiting <= longest) plan_rows(plan, a, rows, a->state.read + rows > a->length);
    }
}

// After how many of the rows that were read last a token may be drawn: the text's last one and those guessed behind it.
static uint32_t rows_drawn(const struct answer *a)
{
    return answer_ready(a) && !a->outputs.next ? a->state.read - a->length + 1 : 0;
}

// Its rows are still to be read, and with recurrences perhaps more.
static void break_off(const struct plan *plan)
{
    for (uint32_t i = 0; i < plan->count; i++) answer_state_break(&plan->answers[i]->state, plan->spans[i].first);
}

static enum core_err wait_for(const struct answer_reader *r, const struct plan *plan)
{
    const enum core_err err = hip_stream_wait(r->stream);
    if (err) break_off(plan);
    return err;
}

// Ends a pass that can't go on. What the stream holds back must not run after its texts are closed.
static enum core_err give_up(const struct answer_reader *r, const struct plan *plan, enum core_err err)
{
    const enum core_err failed = hip_stream_wait(r->stream);
    break_off(plan);
    return failed ? failed : err;
}

// Outputs for rows of a given text, as many at a time as fit in the head's memory. The memory for tokens and for the
// head's norms is free again.
static void tell_guesses(const struct answer_reader *r, const struct forward *pass, const struct text_outputs *outputs,
                         const struct forward_span *span, uint32_t row)
{
    const uint32_t width = r->config.width;
    for (uint32_t i = 0, count; i < span->rows; i += count) {
        const uint32_t at = span->first + i;
        struct head_activations head = r->buffers.head;
        head.x = r->buffers.shared.x + (size_t)(row + i) * width;
        if (!outputs->losses) head.logits = NULL;
        count = span->rows - i < ANSWERS_MAX ? span->rows - i : ANSWERS_MAX;
        forward_head(pass, &head, count);
        if (outputs->states)
            hip_download(r->stream, outputs->states + (size_t)at * width, head.normed, count * width * sizeof(float));
        if (!outputs->losses) continue;
        hip_upload(r->stream, r->buffers.tokens, outputs->next + at, count * sizeof(int32_t));
        hip_cross_entropy(r->stream, &(struct hip_cross_entropy){.logits = head.logits,
                                                                 .targets = r->buffers.tokens,
                                                                 .losses = head.rstd,
                                                                 .rows = count,
                                                                 .vocab = r->config.vocab});
        hip_download(r->stream, outputs->losses + at, head.rstd, count * sizeof(float));
    }
}

// Where the logits behind guesses come to the host. On its own memory they are drawn from where they lie.
static enum core_err make_room(struct answer_reader *r, uint32_t rows)
{
    if (!r->host) r->after_guesses = r->buffers.head.logits;
    if (rows && !r->after_guesses)
        r->after_guesses = malloc((size_t)ANSWERS_MAX * r->config.vocab * sizeof *r->after_guesses);
    return rows && !r->after_guesses ? CORE_ERR_NO_MEMORY : CORE_ERR_OK;
}

// Brings the logits that tokens are drawn from.
static void bring_logits(struct answer_reader *r, const struct plan *plan)
{
    const size_t vocab = r->config.vocab;
    const float *logits = r->buffers.head.logits;
    float *guessed = r->after_guesses;
    for (uint32_t i = 0; i < plan->count; i++) {
        struct answer *a = plan->answers[i];
        const uint32_t rows = rows_drawn(a);
        if (!rows) continue;
        hip_download(r->stream, a->logits, logits, vocab * sizeof(float));
        a->now = a->logits;
        a->guessed = guessed + vocab;
        if (rows > 1 && r->host)
            hip_download(r->stream, a->guessed, logits + vocab, (rows - 1) * vocab * sizeof(float));
        logits += rows * vocab;
        guessed += rows * vocab;
    }
}

// Input of the layer of a draft model that follows another model.
static void enter(const struct answer_reader *r, const struct forward *pass, const struct plan *plan)
{
    struct followed of[ANSWERS_MAX];
    for (uint32_t i = 0; i < plan->count; i++) {
        struct answer *a = plan->answers[i];
        check(a->follows.rows);
        of[i] = a->follows;
        a->follows.rows += (size_t)plan->spans[i].rows * r->config.width;
    }
    mtp_enter(pass, of, r->buffers.joined);
}

// Logits for fully processed texts, or for all rows of a given text.
static enum core_err finish(struct answer_reader *r, const struct forward *pass, const struct plan *plan)
{
    const struct head_activations *head = &r->buffers.head;
    const size_t width = r->config.width;
    uint32_t ready = 0, row = 0, guessed = 0;
    for (uint32_t i = 0; i < plan->count; i++) {
        const uint32_t from = plan->answers[i]->state.read, end = from + plan->spans[i].rows;
        plan->answers[i]->last_states = (struct answer_states){r->buffers.shared.x + row * width, from, end};
        plan->answers[i]->last_states_pass = r->passes;
        plan->answers[i]->state.read = end;
        row += plan->spans[i].rows;
        if (plan->answers[i]->outputs.next)
            tell_guesses(r, pass, &plan->answers[i]->outputs, &plan->spans[i], row - plan->spans[i].rows);
        const uint32_t drawn = rows_drawn(plan->answers[i]);
        if (!drawn) continue;
        check(ready + drawn <= ANSWERS_MAX);
        hip_copy(r->stream, head->x + ready * width, r->buffers.shared.x + (row - drawn) * width,
                 drawn * width * sizeof(float));
        if (r->buffers.joined) plan->answers[i]->follows = (struct followed){head->x + ready * width, true};
        ready += drawn;
        guessed += drawn - 1;
    }
    if (!ready) return wait_for(r, plan);
    const enum core_err err = make_room(r, guessed);
    if (err) return give_up(r, plan, err);
    forward_head(pass, head, ready);
    bring_logits(r, plan);
    return wait_for(r, plan);
}

static struct forward pass_of(const struct answer_reader *r, const struct plan *plan)
{
    struct forward pass = r->pass_template;
    pass.spans = plan->spans;
    pass.span_count = plan->count;
    return pass;
}

// After the pass's other uploads. On a GPU, all launches from here to the first download can be one graph.
static enum core_err start(const struct answer_reader *r, const struct forward *pass)
{
    const enum core_err err = pass->places ? places_bring(pass, r->places, r->buffers.places) : CORE_ERR_OK;
    hip_stream_record(r->stream);
    return err;
}

// Of the texts with more than a piece to read, the one that is the nearest to its end; NULL: there is none.
static struct answer *next_long(struct answer *const *answers, uint32_t count, uint32_t piece)
{
    struct answer *best = NULL;
    for (uint32_t i = 0; i < count; i++) {
        struct answer *a = answers[i];
        if (waiting_of(a) > piece && (!best || waiting_of(a) < waiting_of(best))) best = a;
    }
    return best;
}

// Copies the rows' data for layer `layer` to the host, or back from there.
static void carry(const struct answer_reader *r, const struct plan *plan, uint32_t layer, float *host, bool back)
{
    const struct forward pass = pass_of(r, plan);
    struct inputs_part parts[INPUTS_PARTS];
    const uint32_t count = inputs_parts(&pass, layer, r->buffers.shared.x, parts);
    for (uint32_t i = 0; i < count; host += parts[i++].count) {
        if (back)
            hip_upload(r->stream, parts[i].at, host, parts[i].count * sizeof *host);
        else
            hip_download(r->stream, host, parts[i].at, parts[i].count * sizeof *host);
    }
}

// The peers with the other layers also learn which texts are closed, as far as there is room.
static enum core_err let_go(struct answer_reader *r, const struct answer_handoff **out)
{
    const struct plan *plan = &r->pass.plan;
    struct answer_handoff *l = &r->pass.handoff;
    for (l->count = 0; l->count < plan->count; l->count++)
        l->texts[l->count] = (struct answer_rows){plan->answers[l->count]->number, plan->spans[l->count].first,
                                                  plan->spans[l->count].rows};
    for (uint32_t i = 0; i < ANSWERS_MAX; i++)
        if (r->over >> i & 1) l->texts[l->count++] = (struct answer_rows){.number = i};
    l->x = r->passed ? r->passed : r->buffers.shared.x;
    l->ahead = !r->pass.last;
    l->size = (size_t)plan->rows * config_row(&r->config, r->pass.own) * sizeof *l->x;
    if (r->passed) carry(r, plan, r->pass.own, r->passed, false);
    const enum core_err err = hip_stream_wait(r->stream);
    if (!err) *out = l;
    return err;
}

// The next rows, until some leave. Where others compute, too, pieces of long texts go ahead, as many rows as a pass
// has; their ends are left for the rows that are waited for.
static enum core_err go_on(struct answer_reader *r, const struct answer_handoff **out)
{
    struct pass *p = &r->pass;
    const bool alone = p->own == r->config.layers;
    const uint32_t piece = r->rows < PIECE ? r->rows : PIECE;
    struct answer *a = !alone && p->ahead + piece <= r->rows ? next_long(p->answers, p->count, piece) : NULL;
    p->plan.count = p->plan.rows = 0;
    r->passes++;
    p->last = !a;
    p->ahead += piece;
    if (a)
        plan_rows(&p->plan, a, piece, false);
    else
        make_plan(r, p->answers, p->count, alone ? UINT32_MAX : piece, &p->plan);
    if (!p->plan.count) return CORE_ERR_OK;
    int32_t *tokens = r->buffers.tokens;
    for (uint32_t i = 0; i < p->plan.count; tokens += p->plan.spans[i++].rows)
        hip_upload(r->stream, tokens, p->plan.answers[i]->tokens + p->plan.spans[i].first,
                   p->plan.spans[i].rows * sizeof *tokens);
    const struct forward pass = pass_of(r, &p->plan);
    enum core_err err = start(r, &pass);
    if (err) return give_up(r, &p->plan, err);
    forward_embed(&pass, r->buffers.tokens);
    if (r->buffers.joined) enter(r, &pass, &p->plan);
    if (p->own) err = forward_layers(&pass, 0, p->own, r->buffers.shared.x);
    if (err) return give_up(r, &p->plan, err);
    return alone ? finish(r, &pass, &p->plan) : let_go(r, out);
}

void answers_limit_prompts(struct answer_reader *reader, uint32_t rows)
{
    reader->prompt_rows = rows;
}

enum core_err answers_begin(struct answer_reader *reader, const struct answer_division *division,
                            struct answer *const *answers, uint32_t count, const struct answer_handoff **handoff)
{
    struct pass *p = &reader->pass;
    *handoff = NULL;
    check(count <= ANSWERS_MAX && count <= reader->rows);
    if (division->own > reader->part.end) return CORE_ERR_NOT_FOUND;
    for (uint32_t i = 0; i < count; i++) {
        if (answers[i]->division != division->number) answer_state_cut(&answers[i]->state, 0);
        answers[i]->division = division->number;
        p->answers[i] = answers[i];
    }
    p->count = count;
    p->own = division->own;
    p->ahead = 0;
    return go_on(reader, handoff);
}

enum core_err answers_back(struct answer_reader *reader, enum core_err err, const struct answer_handoff **handoff)
{
    const struct pass *p = &reader->pass;
    const size_t size = (size_t)p->plan.rows * reader->config.width * sizeof(float);
    *handoff = NULL;
    if (err) break_off(&p->plan);
    if (err) return err == CORE_ERR_WOULD_BLOCK ? CORE_ERR_OK : err;
    reader->over = 0;
    if (reader->passed) hip_upload(reader->stream, reader->buffers.shared.x, reader->passed, size);
    const struct forward pass = pass_of(reader, &p->plan);
    err = finish(reader, &pass, &p->plan);
    return err || p->last ? err : go_on(reader, handoff);
}

enum core_err answers_read(struct answer_reader *reader, struct answer *const *answers, uint32_t count)
{
    const struct answer_handoff *none;
    return answers_begin(reader, &(struct answer_division){0, reader->config.layers}, answers, count, &none);
}

// --- A long text, a few layers at a time ---

bool answer_is_between_layers(const struct answer *answer)
{
    return answer->layered.next > 0;
}

enum core_err answer_read_layers(struct answer *a, uint64_t work, uint64_t *done)
{
    struct answer_reader *r = a->reader;
    const uint32_t from = a->layered.next, all = r->config.layers, waiting = a->length - a->state.read;
    struct plan plan = {.count = 0};
    check(!r->distributed && !r->config.form.attend_every && waiting);
    if (!a->layered.x) a->layered.x = malloc((size_t)r->rows * r->row_values * sizeof *a->layered.x);
    if (!a->layered.x) return CORE_ERR_NO_MEMORY;
    if (!from) a->layered.rows = waiting < r->rows ? waiting : r->rows;
    if (!from && a->layered.rows > work) a->layered.rows = work ? (uint32_t)work : 1;
    const uint64_t layers = work / a->layered.rows;
    const uint32_t end = layers < all - from ? from + (layers ? (uint32_t)layers : 1) : all;
    *done = (uint64_t)a->layered.rows * (end - from);
    plan_rows(&plan, a, a->layered.rows, false);
    a->layered.next = 0;
    r->passes++;
    const struct forward pass = pass_of(r, &plan);
    if (from)
        carry(r, &plan, from, a->layered.x, true);
    else
        hip_upload(r->stream, r->buffers.tokens, a->tokens + a->state.read, plan.rows * sizeof *a->tokens);
    enum core_err err = start(r, &pass);
    if (!err && !from) forward_embed(&pass, r->buffers.tokens);
    if (!err) err = forward_layers(&pass, from, end, r->buffers.shared.x);
    if (err) return give_up(r, &plan, err);
    if (end == all) return finish(r, &pass, &plan);
    carry(r, &plan, end, a->layered.x, false);
    err = hip_stream_wait(r->stream);
    if (!err) a->layered.next = end;
    return err;
}

// --- Rows of others ---

static enum core_err find_text(struct answer_reader *r, const float *adapter, struct answer **text,
                               const struct answer_rows *rows)
{
    enum core_err err = *text ? CORE_ERR_OK : answer_open(text, r, adapter);
    if (err) return err;
    answer_state_cut(&(*text)->state, rows->first);
    return (*text)->state.read == rows->first ? CORE_ERR_OK : CORE_ERR_NOT_FOUND;
}

enum core_err answers_pass(struct answer_reader *reader, const float *adapter, struct answer **texts,
                           const struct answer_rows *rows, uint32_t count, uint32_t from, uint32_t end, float *x)
{
    struct plan plan = {.count = 0};
    for (uint32_t i = 0; i < count; i++) {
        struct answer **text = &texts[rows[i].number];
        if (!rows[i].rows) {
            answer_close(*text);
            *text = NULL;
            continue;
        }
        check(rows[i].first + rows[i].rows <= reader->config.context);
        enum core_err err = find_text(reader, adapter, text, &rows[i]);
        if (err) return err;
        plan_rows(&plan, *text, rows[i].rows, false);
    }
    check(plan.rows <= reader->rows && from >= reader->part.from && end <= reader->part.end);
    const struct forward pass = pass_of(reader, &plan);
    carry(reader, &plan, from, x, true);
    enum core_err err = start(reader, &pass);
    if (!err) err = forward_layers(&pass, from, end, reader->buffers.shared.x);
    if (!err) carry(reader, &plan, end, x, false);
    const enum core_err failed = hip_stream_wait(reader->stream);  // in any case: `x` is the caller's again
    if (!err) err = failed;
    if (err) break_off(&plan);
    for (uint32_t i = 0; i < plan.count && !err; i++) plan.answers[i]->state.read += plan.spans[i].rows;
    return err;
}
