// Pace of a batch: how much of the waiting prompts a pass reads, so that others' tokens come soon. By itself, a prompt
// has whole passes. Beside others' tokens,
//
//   a short text  is read in the same passes, as many rows as fit in PASS_US
//   a long one    has passes of its own, in turns with theirs: as many layers at a time as fit (answer_read_layers)
//
// A pass over a few rows of a long text reads all keys and values before them, which takes longer than the rows
// themselves; some layers of many rows read only theirs. Several long texts take turns.
#include "llm/model/answer/batch_parts.h"

// PASS_US: time from one token to the next while prompts are read. Where a token alone takes long, prompts get TOKENS
// times as long as that, so that reading them takes a fifth longer at most. LONG: tokens.
enum { PASS_US = 80000, TOKENS = 5, LONG = 1024, ROWS_LEAST = 8 };

bool slot_reads(const struct slot *s)
{
    return answer_length(s->answer) > answer_read(s->answer) + 1;
}

// Whether it has passes of its own while others wait for tokens.
static bool is_long(const struct slot *s)
{
    return slot_reads(s) && (answer_length(s->answer) > LONG || answer_is_between_layers(s->answer));
}

// Not where a draft model needs the states of all texts' rows together, nor on a GPU, whose passes are short.
static bool can_read_layers(const struct batch *b)
{
    const struct model_weights *draft = b->options.draft.weights;
    return !b->options.reader.distributed && !b->config.form.attend_every && !b->place.may_fail &&
           !(draft && draft->join.data);
}

void batch_choose_texts(struct batch *b)
{
    const bool others_next = b->layered != NULL;
    struct slot *next = NULL;
    bool others = false, begun = false;
    b->layered = NULL;
    for (struct slot *s = b->slots; s < b->slots + ANSWERS_MAX; s++) {
        s->sits_out = false;
        if (!s->question || !slot_takes_part(b, s, s->reading)) continue;
        others |= !is_long(s);
        begun |= answer_is_between_layers(s->answer);
        if (is_long(s) && (!next || s->used < next->used)) next = s;
    }
    if (!next || !(others || begun) || !can_read_layers(b)) return;
    if (!others || !others_next) b->layered = next;
    for (struct slot *s = b->slots; s < b->slots + ANSWERS_MAX; s++)
        s->sits_out = b->layered ? s != next : s->question && is_long(s);
}

enum core_err batch_read_layers(struct batch *b)
{
    struct slot *s = b->layered;
    s->used = b->passes;
    return answer_read_layers(s->answer, s->fits ? s->fits : ANSWER_ROWS, &b->layers_read);
}

void batch_took(struct batch *b, uint64_t us)
{
    const struct batch_load *l = &b->load;
    if (!us || l->caches) return;
    // Many texts' tokens take longer than those of the last pass without prompts, which may have had few.
    const uint64_t part_us = l->reads && l->rows ? us * l->writes / l->rows : 0;
    const uint64_t token_us = part_us > b->token_us ? part_us : b->token_us;
    const uint64_t least_us = (1 + TOKENS) * token_us, pass_us = least_us > PASS_US ? least_us : PASS_US;
    if (b->layered) {
        b->layered->fits = b->layers_read * (pass_us - token_us) / us;
    } else if (l->writes && l->reads) {
        const uint64_t all = l->rows * pass_us / us,
                       rows = (b->prompt_rows + (all > l->writes ? all - l->writes : 0)) / 2;
        b->prompt_rows = rows < ROWS_LEAST ? ROWS_LEAST : rows > ANSWER_ROWS ? ANSWER_ROWS : (uint32_t)rows;
    } else if (l->writes) {
        b->token_us = b->token_us ? (3 * b->token_us + us) / 4 : us;
    }
}
