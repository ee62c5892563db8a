#include "llm/search/ranking.h"

#include <math.h>
#include <string.h>

#include "llm/search/packed_embeddings.h"

// Scores are in thousandths. An answer must be clearly better than the next passage.
enum {
    SAME_TITLE = 700,  // from here on the question is the passage's own, and each further thousandth counts twice
    // by words alone
    WORDS_NEAR = 150,
    WORDS_NEAR_PERSONAL = 60,
    WORDS_ANSWER = 1100,  // the first passage's score and its weighted lead
    LEAD = 500,           // weight of the lead ..
    LEAD_PER_WORD = 700,  // .. and what each rare word of the question adds to it
    // by meaning
    WORD_SHARE = 400,  // of the words' score, which joins the similarity
    KEY = 250,         // for a number or a name that identifies the passage, which encoders hardly see
    LOCAL =
        430,  // the first passage's score, with its words twice, exceeds the generality by more, or the model answers
    USUAL_GENERALITY = 60,  // where that is unknown
    ANSWER = 700,           // half of its score, and its lead over the next passage
    BAND = 250,             // passages that are further behind the first one aren't shown
    LEAD_MOST = 400,        // a greater lead, as among few passages, counts no more
    // with a cross-encoder, whose logits lie between -11 and 11
    LOGIT = 70,
    LOGIT_MAX = 20,
    RERANKED_ANSWER = 720,  // a tenth of the first passage's score, and its lead
    RERANKED_LEAST = -280,  // that the cross-encoder gives to an answer
    RERANKED_LOCAL = -140,  // .. and to a passage for whose sake a question is no general one after all
    RERANKED_BAND = 280,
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

static enum ranking_fit fit_by_words(const struct ranking *r, const struct ranking_scores *s)
{
    if (r->scores[0] < (s->question.personal ? WORDS_NEAR_PERSONAL : WORDS_NEAR)) return RANKING_NONE;
    const int64_t lead = r->scores[0] - (r->candidates > 1 ? r->scores[1] : 0);
    const int64_t weight = LEAD + (int64_t)LEAD_PER_WORD * s->question.weight / 1000;
    return r->scores[0] + lead * weight / 1000 >= WORDS_ANSWER ? RANKING_ANSWER : RANKING_NEAR;
}

static int32_t lead_of(const struct ranking *r, int32_t most)
{
    const int32_t lead = r->candidates > 1 ? r->scores[0] - r->scores[1] : most;
    return lead < most ? lead : most;
}

// Questions about a textbook look general, too: so that look counts half, and words that stand in a passage twice.
static enum ranking_fit fit_by_meaning(const struct ranking *r, const struct ranking_scores *s, int32_t words)
{
    const int32_t generality = s->generality == SIMILARITY_UNKNOWN ? USUAL_GENERALITY : s->generality;
    if (r->scores[0] + words * WORD_SHARE / 1000 - (generality > 0 ? generality / 2 : generality) <= LOCAL)
        return RANKING_NONE;
    const int32_t doubt = s->generality > 0 ? s->generality : 0;
    return r->scores[0] / 2 + lead_of(r, LEAD_MOST) - doubt >= ANSWER ? RANKING_ANSWER : RANKING_NEAR;
}

static int32_t score_of(const struct ranking_scores *s, uint32_t i)
{
    const struct word_match *m = &s->words[i];
    const int32_t own = m->title > SAME_TITLE ? 2 * (m->title - SAME_TITLE) : 0;
    if (!s->similarity) return m->score + own;
    const int32_t known = s->similarity[i] != SIMILARITY_UNKNOWN ? s->similarity[i] : 0;
    return known + m->score * WORD_SHARE / 1000 + (m->key ? KEY : 0) + own;
}

void ranking_make(const struct ranking_scores *s, struct ranking *out)
{
    int32_t words = 0;
    *out = (struct ranking){0};
    for (uint32_t i = 0; i < s->count; i++) {
        // A section's beginning answers its own question.
        if (s->words[i].title >= SAME_TITLE && s->passages && s->passages[i].continues) continue;
        if (s->similarity || s->words[i].score) insert(out, s->passages, i, score_of(s, i));
        if (s->words[i].score > words) words = s->words[i].score;
    }
    for (uint32_t i = 0; i < out->candidates; i++) out->named[i] = s->words[out->passages[i]].named;
    if (out->candidates) out->fit = s->similarity ? fit_by_meaning(out, s, words) : fit_by_words(out, s);
    if (out->fit) show(out, s->similarity ? BAND : out->scores[0] * 2 / 3);
    if (!out->fit && out->candidates > RANKING_MAX) out->candidates = RANKING_MAX;  // general questions wait less
}

void ranking_rerank(struct ranking *r, const float *scores)
{
    const struct ranking old = *r;
    int32_t best = 0;  // what the first passage got
    if (!old.candidates) return;
    r->candidates = 0;
    for (uint32_t i = 0; i < old.candidates; i++) {
        const float most = LOGIT_MAX, logit = scores[i] > most ? most : scores[i] < -most ? -most : scores[i];
        const int32_t more = (int32_t)lrintf(LOGIT * logit);
        insert(r, NULL, old.passages[i], old.scores[i] + more);
        if (r->passages[0] == old.passages[i]) best = more;
    }
    if (!old.fit && best < RERANKED_LOCAL) return;
    const bool leads = r->scores[0] / 10 + lead_of(r, RERANKED_ANSWER) >= RERANKED_ANSWER;
    r->fit = leads && best >= RERANKED_LEAST ? RANKING_ANSWER : RANKING_NEAR;
    show(r, RERANKED_BAND);
}
