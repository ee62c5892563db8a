#include "llm/model/answer/question.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/model/answer/repetition.h"
#include "llm/model/text/tokenizer.h"
#include "core/utf8.h"

enum { PIECE = 1024 };  // longest token in bytes; longer ones are cut
enum { LOOK = 64 };     // tokens from one look for repetition to the next

void question_free(struct question *q)
{
    free(q->tokens);
    output_text_free(&q->output);
    adapter_release(&q->adapter);
    grammar_state_close(&q->state);
    grammar_free(q->grammar);
    q->tokens = NULL;
    q->grammar = NULL;
}

bool question_may_write(const struct question *q)
{
    return !q->max_tokens || q->count - q->prompt < q->allowance;
}

static bool ends(const struct question *q, const struct tokenizer *t, uint32_t token)
{
    if (!t || q->ignore_end) return false;
    for (uint32_t i = 0; i < q->ends.count; i++)
        if (q->ends.tokens[i] == token) return true;
    return token == tokenizer_end(t) || (q->chat && chat_stops(q->chat, token));
}

// ---- those that wait ----

bool question_comes_before(const struct question *a, const struct question *b)
{
    if (a->guest != b->guest) return b->guest;
    return a->served_tokens != b->served_tokens ? a->served_tokens < b->served_tokens : a->serial < b->serial;
}

void question_join(struct question **first, struct question *q)
{
    while (*first && question_comes_before(*first, q)) first = &(*first)->next;
    q->next = *first;
    *first = q;
}

void question_leave(struct question **first, struct question *q)
{
    while (*first && *first != q) first = &(*first)->next;
    if (*first) *first = q->next;
    q->next = NULL;
}

// ---- grammars ----

enum core_err question_allow(struct question *q, const struct spellings *s, const struct tokenizer *t, uint64_t *bits)
{
    const uint64_t *allowed;
    enum core_err err = q->state.stacks ? CORE_ERR_OK : grammar_state_open(&q->state, q->grammar);
    if (!err) err = grammar_state_allowed(&q->state, s, &allowed);
    if (err) return err;
    memcpy(bits, allowed, (s->vocab / 64 + 1) * sizeof *bits);
    if (!grammar_state_may_end(&q->state)) return CORE_ERR_OK;
    for (uint32_t i = 0; i < s->vocab; i++)
        if (ends(q, t, i)) bits[i / 64] |= 1ull << i % 64;
    return CORE_ERR_OK;
}

// ---- likelihoods ----

static void add_likely(struct output_text_token *w, uint32_t most, uint32_t token, float logit)
{
    if (w->count == most && (most == 0 || logit <= w->alternatives[most - 1].logprob)) return;
    uint32_t at = w->count < most ? w->count++ : most - 1;
    for (; at > 0 && w->alternatives[at - 1].logprob < logit; at--) w->alternatives[at] = w->alternatives[at - 1];
    w->alternatives[at].token = token;
    w->alternatives[at].logprob = logit;
}

static struct output_text_token weigh(const struct question *q, uint32_t token, const float *logits, uint32_t vocab)
{
    struct output_text_token w = {.token = token};
    float most = logits[0];
    double sum = 0;
    for (uint32_t i = 0; i < vocab; i++) {
        if (logits[i] > most) most = logits[i];
        add_likely(&w, q->top_logprobs, i, logits[i]);
    }
    for (uint32_t i = 0; i < vocab; i++) sum += exp((double)logits[i] - most);
    const double all = most + log(sum);
    w.logprob = (float)(logits[token] - all);
    for (uint32_t i = 0; i < w.count; i++) w.alternatives[i].logprob = (float)(w.alternatives[i].logprob - all);
    return w;
}

// ---- text ----

static bool put_raw(struct question *q, struct slice text)
{
    if (!output_text_grow(&q->output, text.size, 0)) return false;
    if (text.size) memcpy(q->output.text + q->output.size, text.data, text.size);
    q->output.size += text.size;
    return true;
}

// Appends its complete characters as UTF-8. An incomplete character waits; if the answer ends before its end, it isn't
// part of the text, but log-probabilities include its bytes.
static bool put_text(struct question *q, struct slice text)
{
    uint8_t all[PIECE + STOP_SIZE + sizeof q->partial_character];
    size_t size = q->partial_size;
    check(text.size <= PIECE + STOP_SIZE);
    memcpy(all, q->partial_character, size);
    if (text.size) memcpy(all + size, text.data, text.size);
    size += text.size;
    const size_t whole = size ? utf8_whole((struct slice){all, size}) : 0;
    check(size - whole < sizeof q->partial_character);
    if (!output_text_grow(&q->output, UTF8_GROWTH * whole, 0)) return false;
    if (whole) q->output.size += utf8_repair((struct slice){all, whole}, q->output.text + q->output.size);
    q->partial_size = size - whole;
    memcpy(q->partial_character, all + whole, q->partial_size);
    return true;
}

// True where a stop ends the answer.
static bool pass_on(struct question *q, struct slice piece, bool last)
{
    uint8_t shown[PIECE + STOP_SIZE];
    bool found = false;
    const size_t size = stops_pass(&q->stops, piece, last, shown, &found);
    if ((q->raw ? put_raw : put_text)(q, (struct slice){shown, size})) return found;
    q->err = CORE_ERR_NO_MEMORY;
    q->end = QUESTION_FAILED;
    return false;
}

void question_finish(struct question *q, enum question_end end, enum core_err err)
{
    if (q->end != QUESTION_GOES_ON) return;
    if (end != QUESTION_FAILED) (void)pass_on(q, (struct slice){0}, true);
    if (q->end != QUESTION_GOES_ON) return;
    q->end = end;
    q->err = err;
}

static struct slice piece_of(const struct question *q, const struct tokenizer *t, uint32_t token, uint8_t room[PIECE])
{
    room[0] = (uint8_t)token;
    if (!t) return (struct slice){room, 1};
    const bool silent = tokenizer_is_control(t, token) && !(q->marks && chat_shows(q->chat, token));
    const size_t size = silent ? 0 : tokenizer_piece(t, token, room, PIECE);
    return (struct slice){room, size < PIECE ? size : PIECE};
}

// A grammar knows when its text is over, and bytes are no words.
static enum question_end end_after(const struct question *q, const struct tokenizer *t)
{
    const uint32_t written = q->count - q->prompt;
    const bool last = written == q->max_tokens, words = t && !q->grammar;
    if (!last && (!words || q->allow_repetition || written % LOOK)) return QUESTION_GOES_ON;
    const uint32_t repeated = words ? repetition_of(q->tokens + q->prompt, written) : 0;
    if (repeated >= (last ? REPETITION_TOLD : REPETITION_MOST)) return QUESTION_REPEATS;
    return last ? QUESTION_CUT : QUESTION_GOES_ON;
}

void question_write(struct question *q, const struct tokenizer *t, uint32_t token, const float *logits, uint32_t vocab)
{
    check(q->end == QUESTION_GOES_ON && q->count < q->prompt + q->max_tokens);
    q->tokens[q->count++] = token;
    if (ends(q, t, token)) {
        question_finish(q, QUESTION_STOPPED, CORE_ERR_OK);
        return;
    }
    if (q->logprobs) {
        if (!output_text_grow(&q->output, 0, 1)) {
            question_finish(q, QUESTION_FAILED, CORE_ERR_NO_MEMORY);
            return;
        }
        q->output.tokens[q->output.count++] = weigh(q, token, logits, vocab);
    }
    uint8_t room[PIECE];
    const struct slice piece = piece_of(q, t, token, room);
    const enum core_err err = q->grammar ? grammar_state_advance(&q->state, piece) : CORE_ERR_OK;
    if (err) {
        question_finish(q, QUESTION_FAILED, err);
        return;
    }
    const enum question_end end = pass_on(q, piece, false) ? QUESTION_STOPPED : end_after(q, t);
    if (end == QUESTION_STOPPED)
        q->end = end;
    else if (q->grammar && grammar_state_must_end(&q->state))
        question_finish(q, QUESTION_STOPPED, CORE_ERR_OK);
    else if (end != QUESTION_GOES_ON)
        question_finish(q, end, CORE_ERR_OK);
}
