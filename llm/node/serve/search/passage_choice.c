#include "llm/node/serve/search/passage_choice.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "llm/node/inference/answer_batch.h"
#include "llm/node/inference/right_answer.h"
#include "llm/node/models/runs.h"
#include "llm/node/serve/search/document_search.h"
#include "llm/node/serve/search/served_documents.h"
#include "llm/node/serve/serving.h"

enum {
    PATIENCE_MS = 10000,
    QUESTION_MAX = 1000,  // bytes; a longer text is more than a question
    MORE = 12,            // bytes by which an answer may be longer than the passage
};

struct passage_choice {
    struct passage_choice *next;
    struct serving *all;
    struct answer_batch *batch;
    json_t *passages;
    passage_choice_ended ended;
    void *context;
    char question[QUESTION_MAX + 1];
};

static const char *text_of(const json_t *passage)
{
    return json_string_value(json_object_get(passage, "text"));
}

static void release(struct passage_choice *c)
{
    struct passage_choice **at = &c->all->choices;
    while (*at != c) at = &(*at)->next;
    *at = c->next;
    json_decref(c->passages);
    free(c);
}

static void answered(void *context, json_t *answers)
{
    struct passage_choice *c = context;
    const char *answer = json_string_value(json_array_get(answers, 0));
    const passage_choice_ended ended = c->ended;
    void *asker = c->context;
    const char *first = text_of(json_array_get(c->passages, 0));
    const size_t which = answer && right_answer(c->question, first, answer) ? 0 : PASSAGE_CHOICE_NONE;
    json_decref(answers);
    release(c);
    ended(asker, which);
}

static struct answer_batch *ask(struct passage_choice *c, const struct model_choice *model)
{
    const char *const question = c->question;
    const size_t needed = strlen(text_of(json_array_get(c->passages, 0))) + MORE;
    return answer_batch_start(&(struct answer_batch_task){
        .room = c->all->room,
        .rt = c->all->rt,
        .choice = *model,
        .state = model->run ? runs_snapshot(model->run, model->round, &model->params) : NULL,
        .questions = &question,
        .needed = &needed,
        .count = 1,
        .most_ms = PATIENCE_MS,
        .ended = answered,
        .context = c});
}

// NULL: `model` names no model here, nothing is near, or there is no memory.
static struct passage_choice *start_choice(struct serving *all, const char *model, const char *question,
                                           const json_t *found, passage_choice_ended ended, void *context)
{
    struct model_choice choice;
    const char *fit = json_string_value(json_object_get(found, "fit"));
    if (!fit || strcmp(fit, "near") || strlen(question) > QUESTION_MAX || !served_documents_model(all, model, &choice))
        return NULL;
    struct passage_choice *c = calloc(1, sizeof *c);
    if (!c) return NULL;
    *c = (struct passage_choice){.next = all->choices,
                                 .all = all,
                                 .passages = json_incref(json_object_get(found, "sources")),
                                 .ended = ended,
                                 .context = context};
    all->choices = c;
    memcpy(c->question, question, strlen(question) + 1);
    c->batch = ask(c, &choice);
    if (c->batch) return c;
    release(c);
    return NULL;
}

struct passage_choice *passage_choice_narrow(struct serving *all, const char *taught, const char *question,
                                             bool certain, json_t *found, passage_choice_ended ended, void *context)
{
    struct passage_choice *c = taught && !certain ? start_choice(all, taught, question, found, ended, context) : NULL;
    if (certain) document_search_be_certain(found);
    if (taught && !c) document_search_choose(found, PASSAGE_CHOICE_NONE);
    return c;
}

void passage_choice_cancel(struct passage_choice *c)
{
    answer_batch_cancel(c->batch);
    release(c);
}

void passage_choices_second(struct serving *all)
{
    for (struct passage_choice *c = all->choices, *next; c; c = next) {
        next = c->next;
        answer_batch_second(c->batch);
    }
}

void passage_choices_stop(struct serving *all)
{
    while (all->choices) {
        const struct passage_choice c = *all->choices;
        passage_choice_cancel(all->choices);
        c.ended(c.context, PASSAGE_CHOICE_STOPPED);
    }
}
