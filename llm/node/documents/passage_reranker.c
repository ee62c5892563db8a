#include "llm/node/documents/passage_reranker.h"

#include <stdlib.h>

#include "llm/model/files/json.h"

enum runner_state passage_reranker_state(const struct text_model *m)
{
    const enum runner_state state = text_model_state(m);
    return state == RUNNER_READY && !m->runner->model.encodes.judges ? RUNNER_FAILED : state;
}

struct read_request *passage_reranker_ask(struct text_model *m, const char *question, const struct ranking *r,
                                          const struct text_set *t)
{
    json_t *texts = json_array(), *body = json_pack("{s:s, s:o}", "query", question, "documents", texts);
    for (uint32_t i = 0; i < r->candidates && body; i++) {
        char label[TEXT_SOURCE_LABEL];
        uint8_t text[PASSAGE_SUBJECT];
        const struct passage *p = &t->passages.items[r->passages[i]];
        const struct slice name = r->named[i] ? text_source_label(&t->sources[p->source], label) : (struct slice){0};
        json_array_append_new(texts, text_model_passage(text, passage_statement(p, name, text)));
    }
    struct request q = {.kind = REQUEST_RERANK,
                        .body = body,
                        .prompt = json_slice(json_object_get(body, "query")),
                        .texts = texts,
                        .model = ""};
    struct read_request *asked = body ? read_ask(m->runner, &q, "", false) : NULL;
    if (!asked) json_decref(body);
    return asked;
}

bool passage_reranker_take(struct text_model *m, struct read_request *asked, struct ranking *r)
{
    struct read_result made;
    if (!read_take(m->runner, asked, &made)) return false;
    if (!made.why.status && made.count == r->candidates) ranking_rerank(r, made.numbers);
    free(made.numbers);
    free(made.reply.data);
    return true;
}
