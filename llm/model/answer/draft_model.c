#include "llm/model/answer/draft_model.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/model/text/tokenizer.h"

enum {
    REMEMBERED = 200,  // guesses; then half of them count
    BELIEVED = 4,      // guesses that `usual` is worth
    FIRST_REST = 64,   // passes; after each unsuccessful try, the pause is four times as long
    LONGEST_REST = 4096,
    PIECE = 256,  // bytes of a token that are compared
};

static const float usual = 0.8f, worth = 1.08f;

struct draft_model {
    struct answer_reader *reader;
    uint32_t context;
    float share;  // relative to the larger model's cost of a token
    float right, all;
    uint32_t rest, left;  // `left`: of a rest that goes on
    struct answer *texts[ANSWERS_MAX];
    bool follows;
    struct {
        uint32_t from, known;  // the first token whose row it has, and how many rows are the larger model's
    } followed[ANSWERS_MAX];
};

bool draft_model_fits(const struct tokenizer *draft, const struct tokenizer *larger)
{
    uint8_t a[PIECE], b[PIECE];
    const uint32_t count = tokenizer_count(draft);
    if (count != tokenizer_count(larger)) return false;
    for (uint32_t i = 0; i < count; i++) {
        const size_t size = tokenizer_piece(draft, i, a, PIECE);
        if (size != tokenizer_piece(larger, i, b, PIECE)) return false;
        if (memcmp(a, b, size < PIECE ? size : PIECE) != 0) return false;
    }
    return true;
}

enum core_err draft_model_open(struct draft_model **out, struct hip_device *device,
                               const struct answer_options *options, const struct model_config *larger)
{
    struct draft_model *s = *out = calloc(1, sizeof *s);
    if (!s) return CORE_ERR_NO_MEMORY;
    check(options->config->vocab == larger->vocab);
    s->context =
        options->context && options->context < options->config->context ? options->context : options->config->context;
    s->share = (float)(prompt_lookup_work(options->config) / prompt_lookup_work(larger));
    s->rest = FIRST_REST;
    s->follows = options->weights->join.data != NULL;
    const enum core_err err = answer_reader_open(&s->reader, device, options);
    if (!err) return err;
    free(s);
    *out = NULL;
    return err;
}

void draft_model_close(struct draft_model *s)
{
    if (!s) return;
    for (uint32_t i = 0; i < ANSWERS_MAX; i++) draft_model_forget(s, i);
    answer_reader_close(s->reader);
    free(s);
}

void draft_model_forget(struct draft_model *s, uint32_t number)
{
    answer_close(s->texts[number]);
    s->texts[number] = NULL;
    s->followed[number].known = 0;
}

void draft_model_learn(struct draft_model *s, bool right)
{
    if (s->all >= REMEMBERED) s->all /= 2, s->right /= 2;
    s->all++;
    s->right += right;
}

// Number of guesses for each of `count` texts: maximises the expected tokens for the total cost.
static uint32_t length_of(const struct draft_model *s, const struct prompt_lookup_cost *cost, uint32_t count,
                          uint32_t others, uint32_t room)
{
    const float chance = (s->right + BELIEVED * usual) / (s->all + BELIEVED), n = (float)count;
    const float read = cost->each * (float)others;
    float best = worth * (n + read) / prompt_lookup_cost_of(cost, count + others), tokens = n, right = n;
    uint32_t length = 0;
    for (uint32_t i = 1; i <= DRAFT_MODEL_MOST && i * count <= room; i++) {
        right *= chance;
        tokens += right;
        const float all = prompt_lookup_cost_of(cost, count * (i + 1) + others) +
                          (float)i * s->share * prompt_lookup_cost_of(cost, count);
        if ((tokens + read) / all <= best) continue;
        best = (tokens + read) / all;
        length = i;
    }
    return length;
}

static bool is_resting(struct draft_model *s, uint32_t length)
{
    if (s->left) {
        if (--s->left) return true;
        s->right = s->all = 0;  // another try
        return true;
    }
    if (length) {
        if (2 * s->all >= REMEMBERED) s->rest = FIRST_REST;
        return false;
    }
    if (!s->all) return true;  // it costs too much, however good it is
    s->left = s->rest;
    if (s->rest < LONGEST_REST) s->rest *= 4;
    return true;
}

// Its text becomes that one, as far as it can be read.
static struct answer *match_text(struct draft_model *s, const struct draft_model_text *t)
{
    struct answer **a = &s->texts[t->number];
    if (t->count + DRAFT_MODEL_MOST > s->context || (!*a && answer_open(a, s->reader, NULL))) return NULL;
    if (answer_become(*a, t->tokens, t->count) || answer_sample_by(*a, t->sampling, 0)) return NULL;
    return *a;
}

// The same for rows of the larger model, each with the token that followed it, as far as that is known.
static struct answer *follow_rows(struct draft_model *s, const struct draft_model_text *t)
{
    struct answer **a = &s->texts[t->number];
    const struct answer_states *states = &t->last_states;
    const uint32_t end = states->end < t->count ? states->end : t->count - 1;
    uint32_t *from = &s->followed[t->number].from, *known = &s->followed[t->number].known;
    if (states->from >= end || t->count + DRAFT_MODEL_MOST > s->context) return NULL;
    if (!*a && answer_open(a, s->reader, NULL)) return NULL;
    if (*known > answer_read(*a)) *known = 0;  // a pass broke off
    const bool goes_on = *known && *from <= states->from && states->from <= *from + *known;
    if (!goes_on) *from = states->from;
    *known = states->from - *from;
    const uint32_t *tokens = t->tokens + *from + 1;
    if (answer_become(*a, tokens, *known + 1) || answer_sample_by(*a, t->sampling, 0)) return NULL;
    if (answer_add(*a, tokens + *known + 1, end - states->from - 1)) return NULL;
    answer_follow(*a, states->rows, *from + 1);
    *known = end - *from;
    return *a;
}

static uint32_t written_from(const struct draft_model *s, const struct draft_model_text *t)
{
    const uint32_t before = s->follows ? s->followed[t->number].from + 1 : 0;
    return t->prompt > before ? t->prompt - before : 0;
}

// The next token of each that is ready.
static void draw(const struct draft_model *s, struct draft_model_text *texts, uint32_t count, struct answer **answers)
{
    for (uint32_t i = 0; i < count; i++) {
        struct draft_model_text *t = &texts[i];
        if (!answers[i]) continue;
        if (!t->guesses && answer_ready(answers[i])) answer_mark(answers[i]);
        if (logit_bias_is_set(t->bias) && answer_ready(answers[i]))
            answer_bias(answers[i], t->bias, written_from(s, t));
        if (t->guesses == t->most || !answer_ready(answers[i]) || answer_next(answers[i], &t->guess[t->guesses]))
            answers[i] = NULL;
        else
            t->guesses++;
    }
}

// Processes their unprocessed tokens, or some of them; hidden states that it follows are only valid now. False: the
// larger model continues without it.
static bool read_on(struct draft_model *s, struct answer **answers, uint32_t count)
{
    struct answer *now[ANSWERS_MAX];
    uint32_t reading;
    do {
        reading = 0;
        for (uint32_t i = 0; i < count; i++)
            if (answers[i] && !answer_ready(answers[i])) now[reading++] = answers[i];
        if (reading && answers_read(s->reader, now, reading)) return false;
    } while (reading && s->follows);
    return true;
}

void draft_model_look(struct draft_model *s, const struct prompt_lookup_cost *cost, struct draft_model_text *texts,
                      uint32_t count, uint32_t others, uint32_t room)
{
    struct answer *answers[ANSWERS_MAX];
    uint32_t asked = 0;
    for (uint32_t i = 0; i < count; i++) {
        texts[i].guesses = 0;
        asked += texts[i].most > 0;
    }
    const uint32_t length = asked ? length_of(s, cost, asked, others, room) : 0;
    if (!count || (asked ? is_resting(s, length) : s->left > 0)) return;
    for (uint32_t i = 0; i < count; i++) answers[i] = s->follows ? follow_rows(s, &texts[i]) : match_text(s, &texts[i]);
    bool goes_on = read_on(s, answers, count);
    for (uint32_t step = 1; goes_on && step <= length; step++) {
        draw(s, texts, count, answers);
        goes_on = step < length && read_on(s, answers, count);
    }
}
