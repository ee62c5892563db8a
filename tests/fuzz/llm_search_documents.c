// Any bytes as documents: refused, or cut into passages that lie within them and can be searched. The same bytes are
// also read as stored embeddings.
#include "core/check.h"
#include "llm/search/encoder_profile.h"
#include "llm/search/packed_embeddings.h"
#include "llm/search/ranking.h"
#include "llm/search/whole_question.h"
#include "llm/search/word_index.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_within(struct slice part, const uint8_t *data, size_t size)
{
    check(!part.size || (part.data >= data && part.data + part.size <= data + size));
}

static void ask_whole(const struct passages *p)
{
    static const char *const questions[] = {"Summarise this", "How many rows have a?", "The sum of b with c 1"};
    for (size_t i = 0; i < sizeof questions / sizeof *questions; i++) {
        struct whole_answer a;
        check(whole_question_answer(questions[i], p, (const char *const[]){"file"}, &a));
        free(a.text);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct packed_embeddings e;
    const struct embeddings_origin origin = {0};
    if (!packed_embeddings_read(&e, &origin, (struct slice){data, size})) packed_embeddings_close(&e);
    struct passages p = {0};
    struct word_index *index;
    struct ranking r;
    const bool good = !passages_add(&p, (struct slice){data, size}, 0, size % 4 ? CUTTING_NEWEST : CUTTING_1_0);
    for (uint32_t i = 0; i < p.count; i++) {
        const size_t room = passage_text_size(&p.items[i]);
        uint8_t subject[PASSAGE_SUBJECT], *text = malloc(room + 1);
        check_within(p.items[i].question, data, size);
        check_within(p.items[i].heading, data, size);
        check_within(p.items[i].text, data, size);
        check_within(p.items[i].columns, data, size);
        check_within(p.items[i].header, data, size);
        check(passage_statement(&p.items[i], p.items[i].text, subject) <= sizeof subject);
        check(passage_subject(&p.items[i], subject) <= sizeof subject);
        check(text && passage_text(&p.items[i], text, room) <= room);
        free(text);
    }
    check(encoder_for_passages(&p) < ENCODER_OTHER);
    if (good && !word_index_open(&index, &p, &(struct slice){data, size < 20 ? size : 20}, size)) {
        struct word_match *scores = malloc((p.count + 1) * sizeof *scores);
        struct ranking_scores all = {.words = scores, .count = p.count, .passages = p.items};
        check(scores &&
              !word_index_search(index, (struct slice){data + size / 2, size - size / 2}, scores, &all.question));
        for (uint32_t i = 0; i < p.count; i++) check(scores[i].score <= WORD_SCORE && scores[i].title <= WORD_SCORE);
        ranking_make(&all, &r);
        for (uint32_t i = 0; i < r.count; i++) check(r.passages[i] < p.count);
        free(scores);
        word_index_close(index);
    }
    ask_whole(&p);
    passages_free(&p);
    return 0;
}
