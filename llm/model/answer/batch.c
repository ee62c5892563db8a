#include "llm/model/answer/batch_parts.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"

enum {
    OWNERS = 4,          // rows read for the owner's questions, for each of a guest's
    CACHE_PASSES = 256,  // from one chunk to the next that is saved in the prompt cache while answers are written
};

uint32_t batch_context(const struct batch_options *options)
{
    const uint32_t most = options->reader.context ? options->reader.context : ANSWER_CONTEXT;
    const uint32_t models = options->reader.config->context;
    return models < most ? models : most;
}

static void settle(struct batch *b, const struct batch_place *place)
{
    const uint32_t layers = place->part.ends ? place->part.end - place->part.from : b->config.layers;
    b->place = *place;
    b->layers = layers ? layers : 1;  // without any it only embeds and draws
    b->stuck = CORE_ERR_OK;
}

enum core_err batch_open(struct batch **out, struct hip_device *device, const struct batch_options *options)
{
    struct batch *b = *out = calloc(1, sizeof *b);
    if (!b) return CORE_ERR_NO_MEMORY;
    b->options = *options;
    b->config = *options->reader.config;
    settle(b, &(struct batch_place){
                  .device = device, .weights = options->reader.weights, .memory_bytes = options->memory_bytes});
    const uint32_t context = batch_context(options);
    b->prompt_rows = PROMPT_ROWS_FIRST;
    b->division.own = b->config.layers;
    b->most = context < ANSWERS_MAX ? context : ANSWERS_MAX;
    return CORE_ERR_OK;
}

void batch_close(struct batch *b)
{
    if (!b) return;
    slots_forget(b);
    spellings_close(&b->spellings);
    free(b->allowed);
    free(b->chunk);
    free(b);
}

// ---- questions ----

// Requests of that guest which wait or are being answered.
static uint32_t asked_by(const struct batch *b, uint64_t asker)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < ANSWERS_MAX && asker; i++)
        count += b->slots[i].question && b->slots[i].question->asker == asker;
    for (const struct question *q = asker ? b->first : NULL; q; q = q->next) count += q->asker == asker;
    return count;
}

void batch_add(struct batch *b, struct question *q)
{
    const uint32_t context = batch_context(&b->options);
    check(q->prompt > 0 && (q->max_tokens || q->outputs.next) &&
          (b->options.reader.slides || q->prompt + q->max_tokens <= context));
    q->count = q->prompt;
    q->start = !q->max_tokens || q->prompt < context ? 0 : q->prompt - (context - 1);  // with room for a token
    q->serial = ++b->questions;
    q->served_tokens = b->had + (uint64_t)TURN * asked_by(b, q->asker);
    q->paused = !question_may_write(q);
    if (!q->paused) question_join(&b->first, q);
}

void batch_allow(struct batch *b, struct question *q, uint32_t tokens)
{
    q->allowance = tokens;
    if (!q->paused || !question_may_write(q)) return;
    q->paused = false;
    question_join(&b->first, q);
}

void batch_remove(struct batch *b, struct question *q)
{
    for (uint32_t i = 0; i < ANSWERS_MAX; i++)
        if (b->slots[i].question == q) slot_leave(b, &b->slots[i]);
    question_leave(&b->first, q);
}

uint32_t batch_place(const struct batch *b, const struct question *q)
{
    uint32_t place = 1;
    for (const struct question *w = b->first; w; w = w->next, place++)
        if (w == q) return place;
    return 0;
}

// Another device may succeed where this one fails.
static bool gives_up(struct batch *b, enum core_err err)
{
    const bool here = err == CORE_ERR_IO || err == CORE_ERR_NO_MEMORY || err == CORE_ERR_NOT_FOUND;
    if (b->place.may_fail && here) b->stuck = err;
    return b->stuck != CORE_ERR_OK;
}

static void begin_those_that_fit(struct batch *b)
{
    for (struct question *q = b->first, *next; q; q = next) {
        next = q->next;
        enum core_err err = slots_begin(b, q);
        if (err == CORE_ERR_WOULD_BLOCK && slots_end_turn(b, q)) err = slots_begin(b, q);
        if (err == CORE_ERR_IN_USE) continue;
        // Resources that are missing now are free when other requests have ended.
        if (err == CORE_ERR_WOULD_BLOCK || (err == CORE_ERR_NO_MEMORY && batch_writing(b) > 0)) return;
        if (err && gives_up(b, err)) return;
        question_leave(&b->first, q);
        if (err) question_finish(q, QUESTION_FAILED, err);
    }
}

void batch_move(struct batch *b, const struct batch_place *place)
{
    while (slots_put_back(b, 0)) continue;
    slots_forget(b);
    settle(b, place);
}

enum core_err batch_stuck(const struct batch *b)
{
    return b->stuck;
}

// ---- a pass ----

bool slot_takes_part(const struct batch *b, const struct slot *s, const struct reading *r)
{
    return s->question && s->reading == r && !s->loads_prefix && !s->sits_out &&
           !(b->guests_stand && s->question->guest);
}

// Rows that have been read for the owner's or for guests' questions of this reader.
static uint64_t rows_read(const struct batch *b, const struct reading *r, bool guests)
{
    uint64_t rows = 0;
    for (uint32_t i = 0; i < ANSWERS_MAX; i++)
        if (slot_takes_part(b, &b->slots[i], r) && b->slots[i].question->guest == guests)
            rows += answer_read(b->slots[i].answer);
    return rows;
}

static void share_pass(struct batch *b)
{
    b->guests_stand = !batch_for_guests(b) && OWNERS * b->rows[1] >= b->rows[0];
}

// Answers of one reader: those with one unprocessed token come first, and prompts share the remaining rows.
static uint32_t gather(struct batch *b, const struct reading *r, struct answer **out)
{
    uint32_t count = 0;
    for (int prompts = 0; prompts < 2; prompts++) {
        for (uint32_t i = 0; i < ANSWERS_MAX; i++) {
            const struct slot *s = &b->slots[i];
            if (!slot_takes_part(b, s, r)) continue;
            if (slot_reads(s) == prompts) out[count++] = s->answer;
        }
    }
    return count;
}

static void end_all(struct batch *b, const struct reading *r, enum core_err err)
{
    for (uint32_t i = 0; i < ANSWERS_MAX; i++) {
        struct slot *s = &b->slots[i];
        if (!s->question || s->reading != r) continue;
        question_finish(s->question, QUESTION_FAILED, err);
        slot_leave(b, s);
    }
}

// Only tokens that the request's grammar allows can be sampled.
static enum core_err keep_to_grammar(struct batch *b, const struct slot *s)
{
    const size_t words = b->config.vocab / 64 + 1;
    if (!b->allowed) b->allowed = malloc(words * sizeof *b->allowed);
    if (!b->allowed) return CORE_ERR_NO_MEMORY;
    memset(b->allowed, 0, words * sizeof *b->allowed);
    enum core_err err = b->spellings.tokens ? CORE_ERR_OK : spellings_open(&b->spellings, b->options.tokenizer);
    if (!err) err = question_allow(s->question, &b->spellings, b->options.tokenizer, b->allowed);
    if (!err) answer_allow(s->answer, b->allowed);
    return err;
}

static void write_token(struct batch *b, struct slot *s)
{
    struct question *q = s->question;
    const float *logits = answer_logits(s->answer);
    uint32_t token;
    if (logit_bias_is_set(&q->bias)) answer_bias(s->answer, &q->bias, q->prompt);
    enum core_err err = q->grammar ? keep_to_grammar(b, s) : CORE_ERR_OK;
    if (!err) err = answer_next(s->answer, &token);
    if (err)
        question_finish(q, err == CORE_ERR_LIMIT ? QUESTION_CUT : QUESTION_FAILED, err);
    else
        question_write(q, b->options.tokenizer, token, logits, b->config.vocab);
    if (!err) prompt_lookup_follow(&q->prompt_lookup, q->tokens, q->count);
    if (!err) q->start = q->count - answer_length(s->answer);
    s->used = b->passes;
    q->paused = q->end == QUESTION_GOES_ON && !question_may_write(q);
    if (q->end != QUESTION_GOES_ON || q->paused) s->question = NULL;
    if (err) slot_free(b, s);  // the logits for the next token have been modified
}

static void end_reading(struct batch *b, struct reading *r, enum core_err err)
{
    struct slot *kept = err == CORE_ERR_NO_MEMORY ? slots_oldest_kept(b, NULL) : NULL;
    if (kept) slot_free(b, kept);
    if (kept || (err == CORE_ERR_NO_MEMORY && slots_put_back(b, 1))) return;
    if (err) {
        if (!gives_up(b, err)) end_all(b, r, err);
        return;
    }
    for (int guests = 0; guests < 2; guests++) {
        const uint64_t rows = rows_read(b, r, guests) - b->before[guests];
        b->rows[guests] += rows;
        b->load.rows += (uint32_t)rows;
    }
    for (uint32_t i = 0; i < ANSWERS_MAX; i++) {
        struct slot *s = &b->slots[i];
        if (!slot_takes_part(b, s, r) || !answer_ready(s->answer)) continue;
        if (s->question->max_tokens) {
            while (s->question && answer_ready(s->answer))
                write_token(b, s);  // more than one, where guesses were right
        } else {
            question_finish(s->question, QUESTION_CUT, CORE_ERR_OK);
            slot_leave(b, s);
        }
    }
}

static void begin_reading(struct batch *b, struct reading *r)
{
    struct answer *answers[ANSWERS_MAX];
    const uint32_t count = gather(b, r, answers);
    if (!count) return;
    r->used = b->passes;
    for (int guests = 0; guests < 2; guests++) b->before[guests] = rows_read(b, r, guests);
    if (b->layered) {
        end_reading(b, r, batch_read_layers(b));
        return;
    }
    if (!b->options.plain) slots_look_ahead(b, r);
    answers_limit_prompts(r->reader, b->load.writes ? b->prompt_rows : 0);
    const enum core_err err =
        b->divided ? b->divided : answers_begin(r->reader, &b->division, answers, count, &b->handoff);
    if (!b->handoff) end_reading(b, r, err);
}

// One reader after the other, until rows leave.
static void read_on(struct batch *b)
{
    for (; b->at < READERS && !b->stuck; b->at++) {
        if (b->readings[b->at].reader) begin_reading(b, &b->readings[b->at]);
        if (b->handoff) return;
    }
    if (batch_for_guests(b)) b->rows[0] = b->rows[1] = 0;
}

void batch_divide(struct batch *b, const struct answer_division *division, enum core_err err)
{
    b->division = *division;
    b->divided = err;
}

bool batch_left(const struct batch *b, struct batch_handoff *out)
{
    if (!b->handoff) return false;
    const struct reading *r = &b->readings[b->at];
    *out = (struct batch_handoff){b->handoff, b->division.number, &r->params, &r->form};
    return true;
}

void batch_back(struct batch *b, enum core_err err)
{
    struct reading *r = &b->readings[b->at];
    err = answers_back(r->reader, err, &b->handoff);
    if (b->handoff) return;
    end_reading(b, r, err);
    b->at++;
    read_on(b);
}

bool batch_asked(const struct batch *b)
{
    return b->first || batch_writing(b);
}

static struct batch_load load_of(const struct batch *b)
{
    struct batch_load load = {.rows = 0};
    for (const struct slot *s = b->slots; s < b->slots + ANSWERS_MAX; s++) {
        if (!s->question || !slot_takes_part(b, s, s->reading)) continue;
        load.reads |= slot_reads(s);
        load.writes += !slot_reads(s);
    }
    return load;
}

bool batch_pass(struct batch *b)
{
    b->passes++;
    if (!b->stuck) begin_those_that_fit(b);
    if (b->stuck) return true;
    if (!batch_writing(b)) return batch_cache_save(b);
    const bool saved = b->passes % CACHE_PASSES == 0 && batch_cache_save(b), loaded = batch_cache_load(b);
    while (!slots_make_room(b, 0, batch_writing(b)) && slots_put_back(b, 1)) continue;
    share_pass(b);
    batch_choose_texts(b);
    b->load = load_of(b);
    b->load.caches = saved || loaded;
    b->at = 0;
    read_on(b);
    return true;
}
