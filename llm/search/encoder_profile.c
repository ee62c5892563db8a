#include "llm/search/encoder_profile.h"

#include <string.h>

enum { TERMS = 33, FINE = 16, UNIT = 1 << 24 };

// A quadratic function of an embedding of length 1: the bias, plus (linear * d + square * d * d) / UNIT for each term,
// where d is FINE times the embedding's product with the term's direction.
struct question_weights {
    int32_t bias;
    struct question_term {
        int32_t linear, square;
        int8_t direction[ENCODER_WIDTH];
    } terms[TERMS];
};
#include "llm/search/narrow_weights.inc"
#include "llm/search/wide_weights.inc"

// The narrow encoder calls even unrelated texts similar. Its numbers make the same limits fit both encoders on the
// questions of bench/figures/clubs/choose.
static const struct profile {
    int32_t unrelated, factor;
    const struct question_weights *generality;
} profiles[] = {[ENCODER_NARROW] = {535, 3, &narrow_weights}, [ENCODER_WIDE] = {0, 1, &wide_weights}};

static const struct profile *profile_of(enum encoder_kind kind, const struct packed_embeddings *question)
{
    return kind < ENCODER_OTHER && question->width == ENCODER_WIDTH ? &profiles[kind] : NULL;
}

void encoder_compare(enum encoder_kind kind, const struct packed_embeddings *passages,
                     const struct packed_embeddings *question, int16_t *similarity)
{
    const struct profile *p = profile_of(kind, question);
    packed_embeddings_compare(passages, question, similarity);
    for (uint32_t i = 0; p && i < passages->count; i++)
        if (similarity[i] != SIMILARITY_UNKNOWN) similarity[i] = (int16_t)((similarity[i] - p->unrelated) * p->factor);
}

int16_t encoder_generality(enum encoder_kind kind, const struct packed_embeddings *question)
{
    const struct profile *p = profile_of(kind, question);
    int64_t sum = 0;
    if (!p || !question->lengths[0]) return SIMILARITY_UNKNOWN;
    for (const struct question_term *t = p->generality->terms; t < p->generality->terms + TERMS; t++) {
        int32_t product = 0;
        for (uint32_t i = 0; i < ENCODER_WIDTH; i++) product += t->direction[i] * question->numbers[i];
        const int64_t d = (int64_t)product * FINE * 256 / question->lengths[0];
        sum += (t->linear + t->square * d) * d;
    }
    sum = sum / UNIT + p->generality->bias;
    return (int16_t)(sum > GENERALITY_MAX ? GENERALITY_MAX : sum < -GENERALITY_MAX ? -GENERALITY_MAX : sum);
}

// ---- the language of passages ----

enum {
    SAMPLES = 1000,        // passages that are read, evenly spread
    SENTENCE = 6,          // words that a passage needs to count
    FREQUENT_ONE_IN = 15,  // in these languages at least one word in so many is frequent
    FREQUENT_SIZE = 5,     // bytes of the longest
};

// Frequent words of the three languages that are rare in others: not "is", "der", "die" or "la".
static const char frequent[] =
    " the and you your with what how that this from have can does when where who our will not of it my there be by"
    " und ist das nicht ich wir wie sie ein eine einen gibt kann mit für auf von dem zum zur im bis wird sind wer wo"
    " wann uns aus bei ab um"
    " le les est une vous nous je pour dans sont avec quel quand où à au aux pas du sur peut puis faut qui ";

static bool is_letter(uint8_t c)
{
    return c >= 0x80 || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
}

static bool is_frequent(const uint8_t *word, size_t size)
{
    char spaced[FREQUENT_SIZE + 3] = " ";
    if (size > FREQUENT_SIZE) return false;
    for (size_t i = 0; i < size; i++) spaced[1 + i] = (char)(word[i] < 0x80 ? word[i] | 0x20 : word[i]);
    spaced[1 + size] = ' ';
    return strstr(frequent, spaced) != NULL;
}

enum encoder_kind encoder_for_passages(const struct passages *p)
{
    uint32_t counted = 0, narrow = 0;
    for (uint32_t i = 0; i < p->count; i += p->count / SAMPLES + 1) {
        uint8_t text[PASSAGE_SUBJECT];
        const size_t size = passage_subject(&p->items[i], text);
        uint32_t words = 0, found = 0, foreign = 0;
        for (size_t at = 0, end; at < size; at = end + 1) {
            for (end = at; end < size && is_letter(text[end]); end++) foreign += text[end] >= 0xce;
            words += end > at;
            found += end > at && is_frequent(text + at, end - at);
        }
        // Letters from U+0380 on: other scripts, some of which have no spaces.
        if (words < SENTENCE && foreign < SENTENCE) continue;
        counted++;
        narrow += found * FREQUENT_ONE_IN >= words && foreign < words;
    }
    return counted && 4 * narrow >= 3 * counted ? ENCODER_NARROW : ENCODER_WIDE;
}
