#include "search/ranking.h"

#include <math.h>
#include <string.h>

#include "search/packed_embeddings.h"

// Scores are in thousandths. An answer must be clearly better than the next passage.
enum {
    WORD_SHARE = 5,  // a fifth of the words' score joins the similarity
    // by words alone
    WORDS_NEAR = 150,
    WORDS_ANSWER = 700,
    WORDS_LEAD = 2,
    // by meaning
    LOCAL = 300,  // the first passage's score exceeds the question's generality by more, or the model answers
    USUAL_GENERALITY = 160,  // where that is unknown
    ANSWER = 650,            // half of its score, and its lead over the next passage
    BAND = 250,              // passages that are further behind the first one aren't shown
    LEAD_MOST = 400,         // a greater lead, as among few passages, counts no more
    // with a cross-encoder, whose logits lie between -11 and 11
    LOGIT = 50,
    LOGIT_MAX = 20,
    RERANKED_ANSWER = 650,  // a fifth of the first passage's score, and its lead
    RERANKED_LEAST = -125,  // that the cross-encoder gives to an answer
    RERANKED_BAND = 200,
};

static bool is_same(struct slice a, struct slice b)
{
    return a.size == b.size && (!a.size || memcmp(a.data, b.data, a.size) == 0);
}

// Rows that ask for one answer in several wordings say the same, and so does a text that is given twice. Only the best
// of them counts, or no passage would be clearly better than the next.
static bool says_same(const struct passage *a, const struct passage *b)
{
    const bool asked = a->question.size && b->question.size;
    return is_same(a->text, b->text) &&
           (asked || (is_same(a->question, b->question) && is_same(a->heading, b->heading)));
}

static void drop(struct ranking *r, uint32_t at)
{
    r->candidates--;
    for (uint32_t i = at; i < r->candidates; i++) {
        r->passages[i] = r->passages[i + 1];
        r->scores[i] = r->scores[i + 1];
    }
}

static void insert(struct ranking *r, const struct passage *all, uint32_t passage, int32_t score)
{
    if (r->candidates == RANKING_CANDIDATES && score <= r->scores[RANKING_CANDIDATES - 1]) return;
    for (uint32_t i = 0; i < r->candidates && all; i++) {
        if (!says_same(&all[r->passages[i]], &all[passage])) continue;
        if (score <= r->scores[i]) return;
        drop(r, i);
        break;
    }
    uint32_t at = r->candidates;
    while (at && (r->scores[at - 1] < score || (r->scores[at - 1] == score && r->passages[at - 1] > passage))) at--;
    if (r->candidates < RANKING_CANDIDATES) r->candidates++;
    for (uint32_t i = r->candidates - 1; i > at; i--) {
        r->passages[i] = r->passages[i - 1];
        r->scores[i] = r->scores[i - 1];
    }
    r->passages[at] = passage;
    r->scores[at] = score;
}

static void show(struct ranking *r, int32_t band)
{
    r->count = r->candidates < RANKING_MAX ? r->candidates : RANKING_MAX;
    while (r->scores[r->count - 1] < r->scores[0] - band) r->count--;
}

static enum ranking_fit fit_by_words(const struct ranking *r)
{
    const int32_t next = r->candidates > 1 ? r->scores[1] : WORDS_NEAR;
    return r->scores[0] + WORDS_LEAD * (r->scores[0] - next) >= WORDS_ANSWER ? RANKING_ANSWER : RANKING_NEAR;
}

static int32_t lead_of(const struct ranking *r, int32_t most)
{
    const int32_t lead = r->candidates > 1 ? r->scores[0] - r->scores[1] : most;
    return (lead < most ? lead : most) - r->doubt;
}

static enum ranking_fit fit_by_meaning(const struct ranking *r, int16_t generality)
{
    if (r->scores[0] - (generality == SIMILARITY_UNKNOWN ? USUAL_GENERALITY : generality) <= LOCAL) return RANKING_NONE;
    return r->scores[0] / 2 + lead_of(r, LEAD_MOST) >= ANSWER ? RANKING_ANSWER : RANKING_NEAR;
}

void ranking_make(const struct ranking_scores *s, struct ranking *out)
{
    *out = (struct ranking){.doubt = s->generality > 0 ? s->generality : 0};
    for (uint32_t i = 0; i < s->count; i++) {
        const int32_t words = (int32_t)s->words[i];
        const int32_t known = s->similarity && s->similarity[i] != SIMILARITY_UNKNOWN ? s->similarity[i] : 0;
        if (s->similarity || words >= WORDS_NEAR)
            insert(out, s->passages, i, s->similarity ? known + words / WORD_SHARE : words);
    }
    if (out->candidates) out->fit = s->similarity ? fit_by_meaning(out, s->generality) : fit_by_words(out);
    if (out->fit) show(out, s->similarity ? BAND : INT32_MAX);
}

void ranking_rerank(struct ranking *r, const float *scores)
{
    const struct ranking old = *r;
    int32_t best = 0;  // what the first passage got
    if (!old.fit) return;
    r->candidates = 0;
    for (uint32_t i = 0; i < old.candidates; i++) {
        const float most = LOGIT_MAX, logit = scores[i] > most ? most : scores[i] < -most ? -most : scores[i];
        const int32_t more = (int32_t)lrintf(LOGIT * logit);
        insert(r, NULL, old.passages[i], old.scores[i] + more);
        if (r->passages[0] == old.passages[i]) best = more;
    }
    const bool leads = r->scores[0] / 5 + lead_of(r, RERANKED_ANSWER) >= RERANKED_ANSWER;
    r->fit = leads && best >= RERANKED_LEAST ? RANKING_ANSWER : RANKING_NEAR;
    show(r, RERANKED_BAND);
}
