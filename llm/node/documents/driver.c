// Driver of the search in documents (documents.h). Kinds of work whose models answer use it, so it is opened before
// them.
#include "llm/node/documents/documents.h"
#include "node/driver.h"
#include "node/parts.h"
#include "node/runtime.h"

static void open_documents(void *own, struct work_parts *p)
{
    struct documents *d = p->documents = own;
    *d = (struct documents){.rt = p->rt,
                            .models = p->models,
                            .store = p->store,
                            .of_runs = {.runs = p->runs, .transfers = p->transfers},
                            .reranker = {.room = p->inference, .told = documents_told, .context = d}};
    for (enum encoder_kind kind = 0; kind < ENCODER_KINDS; kind++)
        d->encoders[kind] = (struct passage_encoder){.model = d->reranker, .kind = kind};
}

static void second(void *own)
{
    documents_second(own);
    run_documents_second(&((struct documents *)own)->of_runs);
}

static void stop(void *own)
{
    documents_stop(own);
    run_documents_stop(&((struct documents *)own)->of_runs);
}

static void close_all(void *own)
{
    documents_close(own);
}

const struct driver documents_driver = {
    .size = sizeof(struct documents), .open = open_documents, .second = second, .stop = stop, .close = close_all};
