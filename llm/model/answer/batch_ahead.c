// Guesses for speculative decoding of a pass's texts: from the text itself (prompt lookup), or else from the draft
// model.
#include "llm/model/answer/prompt_lookup.h"
#include "llm/model/answer/batch_parts.h"

#include <string.h>

// How many tokens the question may have written after the next one.
static uint32_t left_after_next(const struct question *q)
{
    const uint32_t written = q->count - q->prompt, most = q->allowance < q->max_tokens ? q->allowance : q->max_tokens;
    const uint32_t left = most > written ? most - written - 1 : 0;
    return left < PROMPT_LOOKUP_MOST ? left : PROMPT_LOOKUP_MOST;
}

// Reports to the draft model which guesses were right.
static void report_guesses(struct batch *b, struct slot *s)
{
    const struct question *q = s->question;
    bool right = true;
    for (uint32_t i = 0; i < s->drafted && right && s->drafted_at + i < q->count; i++) {
        right = q->tokens[s->drafted_at + i] == s->draft[i];
        draft_model_learn(b->draft, right);
    }
    s->drafted = 0;
}

// Where tokens are drawn on the processor; a GPU has the larger model alone.
static bool has_scout(struct batch *b)
{
    if (b->draft) return true;
    if (!b->options.draft.config || b->place.may_fail) return false;
    if (!draft_model_open(&b->draft, b->place.device, &b->options.draft, &b->config)) return true;
    b->options.draft.config = NULL;
    return false;
}

// Whether the draft model needs the larger one's hidden states, and therefore gets all texts.
static bool follows(const struct batch *b)
{
    return b->options.draft.config && b->options.draft.weights->join.data;
}

struct draft_batch {
    struct draft_model_text texts[ANSWERS_MAX];
    struct slot *slots[ANSWERS_MAX];
    uint32_t count;
};

static void ask_about(const struct batch *b, struct slot *s, uint32_t most, struct draft_batch *a)
{
    const struct question *q = s->question;
    if (q->start) return;
    a->slots[a->count] = s;
    a->texts[a->count++] = (struct draft_model_text){.number = (uint32_t)(s - b->slots),
                                                     .tokens = q->tokens,
                                                     .count = q->count,
                                                     .prompt = q->prompt,
                                                     .sampling = &q->sampling,
                                                     .bias = &q->bias,
                                                     .last_states = answer_last_states(s->answer),
                                                     .most = most};
}

// For those of which nothing is guessed yet. A grammar allows few of the tokens that a model draws without it.
static void ask_scout(struct batch *b, const struct reading *r, struct slot **slots,
                      const struct prompt_lookup_text *texts, uint32_t count, uint32_t others, uint32_t room)
{
    struct draft_batch a = {.count = 0};
    const struct prompt_lookup_cost cost = prompt_lookup_cost(&b->config, b->place.may_fail);
    for (uint32_t i = 0; i < count; i++) {
        const bool asks = !texts[i].guesses && texts[i].most && !slots[i]->question->grammar;
        report_guesses(b, slots[i]);
        if (!asks) others += 1 + texts[i].guesses;
        if (asks || follows(b)) ask_about(b, slots[i], asks ? texts[i].most : 0, &a);
    }
    for (struct slot *s = b->slots; follows(b) && s < b->slots + ANSWERS_MAX; s++)
        if (slot_takes_part(b, s, r) && slot_reads(s)) ask_about(b, s, 0, &a);
    draft_model_look(b->draft, &cost, a.texts, a.count, others, room);
    for (uint32_t i = 0; i < a.count; i++) {
        struct slot *s = a.slots[i];
        if (!a.texts[i].most) continue;
        s->drafted = answer_expect(s->answer, a.texts[i].guess, a.texts[i].guesses);
        s->drafted_at = a.texts[i].count;
        memcpy(s->draft, a.texts[i].guess, sizeof s->draft);
    }
}

void slots_look_ahead(struct batch *b, const struct reading *r)
{
    struct slot *slots[ANSWERS_MAX];
    struct prompt_lookup_text texts[ANSWERS_MAX];
    uint32_t count = 0, prompts = 0, others = 0;
    for (uint32_t i = 0; i < ANSWERS_MAX; i++) {
        struct slot *s = &b->slots[i];
        if (!slot_takes_part(b, s, r)) continue;
        if (slot_reads(s)) {
            (void)answer_expect(s->answer, NULL, 0);  // of a pass that broke off
            others += answer_length(s->answer) - answer_read(s->answer);
            prompts++;
            continue;
        }
        texts[count] = (struct prompt_lookup_text){&s->question->prompt_lookup, left_after_next(s->question), 0};
        slots[count++] = s;
    }
    if (!count && !follows(b)) return;
    if (others > ANSWER_ROWS - count) others = ANSWER_ROWS - count;
    uint32_t room = ANSWERS_MAX - count - prompts;
    const struct prompt_lookup_cost cost = prompt_lookup_cost(&b->config, b->place.may_fail);
    prompt_lookup_plan(&cost, texts, count, others, room);
    for (uint32_t i = 0; i < count; i++) {
        const struct question *q = slots[i]->question;
        uint32_t guesses[PROMPT_LOOKUP_MOST];
        prompt_lookup_guess(&q->prompt_lookup, q->tokens, q->count, texts[i].guesses, guesses);
        room -= answer_expect(slots[i]->answer, guesses, texts[i].guesses);
    }
    if (has_scout(b)) ask_scout(b, r, slots, texts, count, others, room);
}
