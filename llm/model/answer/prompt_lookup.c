#include "llm/model/answer/prompt_lookup.h"

enum {
    NEAR = 64,  // tokens between where an edit begins and where the text goes on as before
    LOOK = 32,  // tokens in common that are told apart
    BELIEVED = 4,
    REMEMBERED = 60,  // of a kind; then half of them count
};

// It must promise so much more, since it can turn out worse.
static const float worth = 1.08f;

// By tokens in common: 1, 2, 3 or 4, to 8, to 16, more. The later half: near the last place.
static const float usual[PROMPT_LOOKUP_KINDS] = {.1f, .25f, .45f, .65f, .8f, .93f, .35f, .55f, .7f, .8f, .9f, .95f};

static uint32_t kind_of(const struct prompt_lookup *a, uint32_t common)
{
    uint32_t kind = 0;
    for (uint32_t most = 1; most < common && kind + 1 < PROMPT_LOOKUP_KINDS / 2; most *= 2) kind++;
    return a->near ? PROMPT_LOOKUP_KINDS / 2 + kind : kind;
}

static uint32_t common_before(const uint32_t *tokens, uint32_t at, uint32_t end)
{
    uint32_t common = 0;
    while (common < at && common < LOOK && tokens[at - 1 - common] == tokens[end - 1 - common]) common++;
    return common;
}

// From where guesses broke off: the text mostly goes on behind it.
static uint32_t distance(uint32_t at, uint32_t left)
{
    return at >= left ? at - left : 4 * (left - at);
}

// The place that has the most in common with the end; of equals the one nearest to where the last guesses broke off,
// since edits go on there, or the latest.
static void find_guess(struct prompt_lookup *a, const uint32_t *tokens, uint32_t count)
{
    const uint32_t near = a->left ? a->left : count;
    a->from = a->common = 0;
    for (uint32_t at = count - 1; at > 0; at--) {
        if (tokens[at - 1] != tokens[count - 1]) continue;
        const uint32_t common = common_before(tokens, at, count);
        if (common < a->common || (common == a->common && distance(at, near) >= distance(a->from, near))) continue;
        a->from = at;
        a->common = common;
    }
    a->near = a->left && distance(a->from, a->left) <= NEAR;
}

static void count_guess(struct prompt_lookup *a, bool right)
{
    const uint32_t kind = kind_of(a, a->common);
    if (a->all[kind] == REMEMBERED) a->all[kind] /= 2, a->right[kind] /= 2;
    a->all[kind]++;
    a->right[kind] += right;
}

void prompt_lookup_follow(struct prompt_lookup *a, const uint32_t *tokens, uint32_t count)
{
    if (a->from) {
        const bool right = tokens[a->from] == tokens[count - 1];
        count_guess(a, right);
        if (right) {
            a->from++;
            a->common++;
            return;
        }
        if (a->common >= LOOK / 4) a->left = a->from;
    }
    find_guess(a, tokens, count);
}

static float chance_after(const struct prompt_lookup *a, uint32_t common)
{
    const uint32_t kind = kind_of(a, common);
    return ((float)a->right[kind] + BELIEVED * usual[kind]) / (float)(a->all[kind] + BELIEVED);
}

float prompt_lookup_chance(const struct prompt_lookup *a, uint32_t i)
{
    float chance = 1;
    if (!a->from) return 0;
    for (uint32_t k = 0; k <= i; k++) chance *= chance_after(a, a->common + k);
    return chance;
}

static double expert_work(const struct model_config *c)
{
    return 3.0 * c->width * c->inner * c->form.experts_used * (c->layers - c->form.dense);
}

double prompt_lookup_work(const struct model_config *c)
{
    double layer = 0;
    for (int p = 0; p < (c->form.experts ? PROJECTION_GATE : PROJECTIONS); p++) {
        uint32_t rows, columns;
        config_projection(c, p, &rows, &columns);
        layer += (double)rows * columns;
    }
    const double feeds =
        (double)c->form.dense * c->form.dense_inner + (double)(c->layers - c->form.dense) * c->form.shared;
    return layer * c->layers + 3.0 * c->width * feeds + expert_work(c) + (double)c->vocab * c->width;
}

// Measured on processors (`mycel bench answer ahead`): from two rows on the matrices are unpacked for panels, and each
// more costs little. But rows have experts of their own: each of the first four brings so many new ones, in those of
// one.
struct prompt_lookup_cost prompt_lookup_cost(const struct model_config *config, bool gpu)
{
    struct prompt_lookup_cost cost =
        gpu ? (struct prompt_lookup_cost){1.05f, 0.03f} : (struct prompt_lookup_cost){0.75f, 0.25f};
    if (!config->form.experts) return cost;
    const float work = (float)(expert_work(config) / prompt_lookup_work(config));
    const float taken = (float)config->form.experts_used / (float)config->form.experts, left = 1 - taken;
    const float brings = ((1 - left * left * left * left) / taken - 1) / 3;
    cost.first = (1 - work) * cost.first + work * (1 - brings);
    cost.each = (1 - work) * cost.each + work * brings;
    return cost;
}

// Guessed tokens can be repeated, too.
void prompt_lookup_guess(const struct prompt_lookup *a, const uint32_t *tokens, uint32_t count, uint32_t guesses,
                         uint32_t *out)
{
    for (uint32_t i = 0; i < guesses; i++) out[i] = tokens[a->from + i % (count - a->from)];
}

float prompt_lookup_cost_of(const struct prompt_lookup_cost *cost, uint32_t rows)
{
    return rows > 1 ? cost->first + cost->each * (float)rows : 1;
}

void prompt_lookup_plan(const struct prompt_lookup_cost *cost, struct prompt_lookup_text *texts, uint32_t count,
                        uint32_t others, uint32_t room)
{
    // A row of a prompt is worth its cost.
    float tokens = (float)count + cost->each * (float)others,
          best = worth * tokens / prompt_lookup_cost_of(cost, count + others);
    uint32_t tried[64] = {0};
    for (uint32_t i = 0; i < count; i++) texts[i].guesses = 0;
    for (uint32_t rows = count + others + 1; room > 0; rows++, room--) {
        uint32_t next = count;
        float most = 0;
        for (uint32_t i = 0; i < count; i++) {
            if (tried[i] == texts[i].most) continue;
            const float chance = prompt_lookup_chance(texts[i].ahead, tried[i]);
            if (chance > most) most = chance, next = i;
        }
        if (next == count) return;
        tried[next]++;
        tokens += most;
        if (tokens / prompt_lookup_cost_of(cost, rows) <= best) continue;
        best = tokens / prompt_lookup_cost_of(cost, rows);
        for (uint32_t i = 0; i < count; i++) texts[i].guesses = tried[i];
    }
}
