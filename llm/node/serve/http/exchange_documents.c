// Answers from documents that a served model has (served_documents.h): the API's half.
//
//   a question that may have passages -> SEARCH_WANTED --api_found--> SEARCH_DONE -> the stored answer is sent,
//                                                                               or -> the model writes, as without them
#include <stdlib.h>
#include <string.h>

#include "llm/api/passages.h"
#include "node/clock.h"
#include "llm/node/serve/http/api_parts.h"
#include "llm/node/serve/search/document_search.h"

void api_passages_free(struct api_passages *p)
{
    free(p->answer);
    free(p->question);
    json_decref(p->citations);
    json_decref(p->receipt);
    free(p->missing);
    *p = (struct api_passages){0};
}

bool exchange_waits(const struct exchange *x)
{
    return x->adapting == ADAPTER_WANTED || x->searching == SEARCH_WANTED;
}

void exchange_search(struct exchange *x)
{
    struct api *a = x->api;
    const struct slice asked = passages_question(&x->request);
    if (!asked.size || !x->model || x->model->answerer) return;
    char run[API_RUN_SIZE], before[FOLLOW_UP_BEFORE];
    (void)exchange_model(x, x->request.model, run);
    const bool owns = run[0] && x->client && client_is_owner(x);
    if (!x->model->documents && !owns) return;
    x->searching = SEARCH_WANTED;
    a->search.find(a->search.context,
                   &(struct api_question){.exchange = x->serial,
                                          .model = x->model->name,
                                          .run = owns ? run : NULL,
                                          .text = asked,
                                          .before = document_search_before(x->request.conversation, before),
                                          .quote = x->request.documents == DOCUMENTS_QUOTE});
}

void exchange_find_passages(struct exchange *x)
{
    struct api *a = x->api;
    if (!json_object_get(x->receipt, "documents")) return;
    x->searching = SEARCH_WANTED;
    a->search.find(a->search.context, &(struct api_question){.exchange = x->serial,
                                                             .model = x->model->name,
                                                             .text = passages_question(&x->request),
                                                             .receipt = x->receipt});
}

void api_found(struct api *a, uint64_t exchange, struct api_passages *found)
{
    pthread_mutex_lock(&a->mutex);
    struct exchange *x = a->first;
    while (x && x->serial != exchange) x = x->next;
    if (x && x->searching == SEARCH_WANTED) {
        x->searching = SEARCH_DONE;
        x->passages = *found;
        *found = (struct api_passages){0};
        if (x->passages.question && !passages_ask(&x->request, x->passages.question)) exchange_no_memory(x);
        if (x->passages.missing)
            request_refuse(&x->why, 404, "documents", "documents_missing", "%s", x->passages.missing);
    }
    pthread_mutex_unlock(&a->mutex);
    api_passages_free(found);
    api_told(a);
}

void api_set_documents(struct api *a, const char *name, bool has)
{
    pthread_mutex_lock(&a->mutex);
    struct api_model *m = api_model_find(a, name);
    if (m) m->documents = has;
    pthread_mutex_unlock(&a->mutex);
}

bool exchange_hand_out(struct exchange *x)
{
    const struct dialect *d = x->reply.dialect;
    const struct slice text = {(const uint8_t *)x->passages.answer, strlen(x->passages.answer)};
    struct output_text said = {0};
    x->choices = calloc(1, sizeof *x->choices);
    if (!x->choices || !output_text_grow(&said, text.size + 1, 0)) return exchange_no_memory(x);
    memcpy(said.text, text.data, text.size);
    said.size = text.size;
    struct answer_choice *c = &x->choices[0];
    x->count = x->ended = 1;
    c->told.end = QUESTION_STOPPED;
    c->written = said;
    x->handed_out = true;
    if (!x->request.stream) return exchange_take(x);
    const struct reply_delta all = {.choice = &c->said, .output = &c->written, .end = QUESTION_STOPPED};
    return ((!d->begin || d->begin(&x->reply, &x->out)) && d->write_delta(&x->reply, &all, &x->out) &&
            exchange_take(x)) ||
           exchange_no_memory(x);
}
