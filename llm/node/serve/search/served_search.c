#include "llm/node/serve/search/served_search.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/node/documents/documents.h"
#include "node/home/self.h"
#include "llm/node/models/finished_runs.h"
#include "node/runtime.h"
#include "llm/node/serve/search/document_receipt.h"
#include "llm/node/serve/search/document_search.h"
#include "llm/node/serve/search/passage_choice.h"
#include "llm/node/serve/search/passage_readers.h"
#include "llm/node/serve/search/served_documents.h"
#include "llm/node/serve/serving.h"
#include "node/store/catalog.h"

// The texts that an answer may have come from: those of its run and its served model, or of either alone.
enum texts { TEXTS_BOTH, TEXTS_SERVED, TEXTS_RUN, TEXTS_END };

enum { AGAIN_MS = 60000 };

struct wanted {
    struct worker_job job;  // first
    struct serving *all;
    uint64_t exchange;
    char model[CONFIG_NAME_SIZE], run[API_RUN_SIZE];  // `run`: its texts count, too; "": none
    bool quote, taught;
    char *before;           // the question that it may follow up; NULL: none
    json_t *receipt;        // of an answer that is repeated; NULL: it is a new one
    enum texts texts;       // that are compared with the receipt
    json_t *found, *proof;  // while the model chooses among the passages: these, and their receipt
    char text[];
};

static void finish(struct wanted *w, struct api_passages *found)
{
    if (w->all->api)
        api_found(w->all->api, w->exchange, found);
    else
        api_passages_free(found);
    json_decref(w->receipt);
    free(w->before);
    json_decref(w->found);
    json_decref(w->proof);
    free(w);
}

static void chosen(void *context, size_t which)
{
    struct wanted *w = context;
    struct api_passages passages = {0};
    if (which != PASSAGE_CHOICE_STOPPED) {
        document_search_choose(w->found, which);
        if (which != PASSAGE_CHOICE_NONE) document_receipt_choose(w->proof, which);
        passages.answer = document_search_answer(w->found);
    }
    if (passages.answer) {
        passages.citations = document_search_citations(w->found, false);
        passages.receipt = json_incref(w->proof);
    }
    finish(w, &passages);
}

static void use(struct wanted *w, const struct documents_found *found, bool quote)
{
    struct api_passages passages = {0};
    const struct served *s = serving_find(w->all, w->model);
    json_t *json = document_search_json(found);
    if (passage_choice_narrow(w->all, w->taught ? w->run : NULL, w->text, w->taught && quote, json, chosen, w)) {
        w->found = json;
        w->proof = document_receipt_make(found, json, json_array_size(json_object_get(json, "sources")), false);
        return;
    }
    if (!quote) passages.answer = document_search_answer(json);
    const bool quotes = !passages.answer && s && passage_readers_quote(json, w->text, &passages.question);
    if (passages.answer || quotes) {
        passages.citations = document_search_citations(json, quotes);
        passages.receipt = document_receipt_make(found, json, json_array_size(passages.citations), quotes);
    }
    json_decref(json);
    finish(w, &passages);
}

// ---- answers that are repeated ----

// The run whose parameters answered; NULL: none, or it isn't here.
static const struct run_spec *find_run(const struct serving *all, const json_t *receipt)
{
    const char *hex = json_string_value(json_object_get(receipt, "adapter"));
    struct core_hash params;
    if (!hex || !hex_decode(params.bytes, CORE_HASH_SIZE, hex)) return NULL;
    const struct catalog_object *o = catalog_find(all->runs->catalog, &params);
    const struct core_hash id = o ? o->run : (struct core_hash){0};
    const struct local_run *run = o ? finished_runs_wake(all->runs, &id, &(enum core_err){0}) : NULL;
    char name[RUN_FILE_NAME];
    for (uint32_t i = 0; i < all->runs->count && !run; i++)
        if (runs_snapshot_file(all->runs, &all->runs->items[i]->id, RUNS_ANY_ROUND, &params, name))
            run = all->runs->items[i];
    return run && run->has_spec ? &run->spec : NULL;
}

static json_t *texts_of(const struct wanted *w)
{
    const struct served *s = serving_find(w->all, w->model);
    const struct run_spec *run = w->texts == TEXTS_SERVED ? NULL : find_run(w->all, w->receipt);
    json_t *sources = run ? run_documents_sources(&w->all->rt->home, w->all->documents->store, run) : json_array();
    json_t *served = s && w->texts != TEXTS_RUN ? served_documents_sources(w->all, s) : json_array();
    json_array_extend(sources, served);
    json_decref(served);
    return sources;
}

// Says who can check the answer.
static void miss(struct wanted *w)
{
    const json_t *signer = json_array_get(json_object_get(w->receipt, "parts"), 0);
    const json_t *documents = json_object_get(w->receipt, "documents");
    const char *peer = json_string_value(json_object_get(signer, "peer"));
    const char *hex = json_string_value(json_object_get(signer, "id"));
    struct core_id id = {0};
    char text[256];
    const bool own = hex && hex_decode(id.bytes, CORE_ID_SIZE, hex) && id_equal(&id, &w->all->self->key.id);
    if (!document_receipt_cutting(w->receipt))
        snprintf(text, sizeof text, "a newer mycel cut the documents that the answer comes from: upgrade to check it");
    else if (own)
        snprintf(text, sizeof text, "the documents that the answer comes from have changed, or are gone");
    else if (json_is_true(json_object_get(documents, "private")))
        snprintf(text, sizeof text, "the answer comes from documents that only %.63s has, so only %.63s can check it",
                 peer ? peer : "its peer", peer ? peer : "that peer");
    else
        snprintf(
            text, sizeof text,
            "the answer comes from the documents of a run, which this peer doesn't have: ask one that trained in it");
    finish(w, &(struct api_passages){.missing = strdup(text)});
}

static void look_up(struct wanted *w);

static void looked_up(void *context, const struct documents_found *texts)
{
    struct wanted *w = context;
    struct documents_found found = *texts;
    if (texts->err == CORE_ERR_INTERRUPTED) {
        finish(w, &(struct api_passages){0});
    } else if (!texts->err && document_receipt_find(w->receipt, &found)) {
        use(w, &found, document_receipt_quotes(w->receipt));
    } else {
        w->texts++;
        look_up(w);
    }
}

static void look_up(struct wanted *w)
{
    const enum passage_cutting cutting = document_receipt_cutting(w->receipt);
    for (; cutting && w->texts < TEXTS_END; w->texts++) {
        json_t *sources = texts_of(w);
        const struct documents_order order = {
            .file = -1, .sources = sources, .question = "", .encoder = "", .cutting = cutting};
        const bool asked = json_array_size(sources) &&
                           documents_ask(w->all->documents, &order, &(struct documents_asker){looked_up, w});
        json_decref(sources);
        if (asked) return;
    }
    miss(w);
}

// ---- new answers ----

static void answered(void *context, const struct documents_found *found)
{
    struct wanted *w = context;
    // An error is no reason to give no answer: the texts may have been removed meanwhile.
    if (found->err)
        finish(w, &(struct api_passages){0});
    else
        use(w, found, w->quote);
}

static void find_on_loop(struct worker_job *job)
{
    struct wanted *w = (struct wanted *)job;
    if (w->receipt) {
        look_up(w);
        return;
    }
    const struct served *s = serving_find(w->all, w->model);
    json_t *sources = !s          ? NULL
                      : w->run[0] ? served_documents_for_owner(w->all, w->run, &w->taught)
                                  : served_documents_sources(w->all, s);
    const struct documents_order order = {.file = -1, .sources = sources, .question = w->text, .before = w->before};
    const bool asked =
        json_array_size(sources) && documents_ask(w->all->documents, &order, &(struct documents_asker){answered, w});
    json_decref(sources);
    if (!asked) finish(w, &(struct api_passages){0});
}

void served_search_find(void *serving, const struct api_question *q)
{
    struct serving *all = serving;
    struct wanted *w = calloc(1, sizeof *w + q->text.size + 1);
    check(w);
    w->all = all;
    w->exchange = q->exchange;
    w->quote = q->quote;
    w->before = q->before ? strdup(q->before) : NULL;
    w->receipt = json_deep_copy(q->receipt);
    snprintf(w->model, sizeof w->model, "%s", q->model);
    if (q->run) snprintf(w->run, sizeof w->run, "%s", q->run);
    if (q->text.size) memcpy(w->text, q->text.data, q->text.size);
    w->job = (struct worker_job){.name = "documents", .done = find_on_loop};
    inbox_post(&all->rt->inbox, &w->job);
}

static void note_missing(void *context, const struct documents_found *found)
{
    ((struct serving *)context)->search_models.missing |= found->missing;
}

void served_search_second(struct serving *all)
{
    if (all->rt->now_ms < all->search_ms) return;
    all->search_ms = all->rt->now_ms + AGAIN_MS;
    for (uint32_t i = 0; i < all->count; i++) {
        json_t *sources = served_documents_sources(all, all->items[i]);
        const struct documents_order order = {.file = -1, .sources = sources, .question = ""};
        // Without memory it is tried again later.
        if (json_array_size(sources))
            (void)documents_ask(all->documents, &order, &(struct documents_asker){note_missing, all});
        json_decref(sources);
    }
}
