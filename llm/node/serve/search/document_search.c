#include "llm/node/serve/search/document_search.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "llm/api/out.h"
#include "llm/api/reply.h"
#include "core/json_values.h"
#include "core/utf8.h"
#include "node/control/control_server.h"
#include "llm/node/documents/documents.h"
#include "llm/node/models/usual_models.h"
#include "llm/node/serve/search/answer_way.h"
#include "llm/node/serve/search/passage_choice.h"
#include "llm/node/serve/search/served_documents.h"
#include "llm/node/serve/serving.h"

enum { BEFORE_MOST = 200 };  // bytes, of 128 tokens

struct search {
    struct serving *all;
    struct session *session;
    struct documents_question *question;  // NULL: answered
    document_search_next next;
    bool given;        // the request names the documents
    bool taught;       // the model learned from them
    bool certain;      // only a clear answer counts
    const char *text;  // the question; in the request
    json_t *found;     // while the model chooses among the passages
    struct passage_choice *choice;
};

// ---- the result as JSON ----

// A document's bytes, which may be anything, as text.
static json_t *text_of(struct slice text)
{
    uint8_t *good = malloc(UTF8_GROWTH * text.size + 1);
    json_t *value = good ? json_stringn((const char *)good, utf8_repair(text, good)) : NULL;
    free(good);
    return value ? value : json_string("");  // it has a NUL
}

static json_t *passage_json(const struct passage *p)
{
    uint8_t *bytes = malloc(passage_text_size(p) + 1);
    json_t *text =
        bytes ? text_of((struct slice){bytes, passage_text(p, bytes, passage_text_size(p))}) : json_string("");
    free(bytes);
    return text;
}

// Is it one of several documents in its file, such as a row of a table?
static bool has_row(const struct text_set *t, const struct passage *p)
{
    uint32_t last = 0, end = t->passages.count;  // the source's last passage is in [last, end)
    if (p->question.size || p->row > 1) return true;
    while (end - last > 1) {
        const uint32_t middle = last + (end - last) / 2;
        if (t->passages.items[middle].source <= p->source)
            last = middle;
        else
            end = middle;
    }
    return t->passages.items[last].row > 1;
}

// Number of documents with the same name before it.
static uint32_t same_before(const struct text_set *t, uint32_t source)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < source; i++) count += strcmp(t->sources[i].name, t->sources[source].name) == 0;
    return count;
}

// With the fields `passage`, `same`, `rows` and `private`, which programs don't get.
static json_t *source_json(const struct text_set *t, uint32_t i, int32_t score)
{
    const struct passage *p = &t->passages.items[i];
    json_t *question = p->question.size ? text_of(p->question) : json_null();
    json_t *heading = p->heading.size ? text_of(p->heading) : json_null();
    const char *folder = t->sources[p->source].folder;
    return json_pack("{s:I, s:s, s:s?, s:I, s:o, s:o, s:o, s:o, s:I, s:i, s:b}", "passage", (json_int_t)i, "document",
                     t->sources[p->source].name, "folder", folder[0] ? folder : NULL, "row", (json_int_t)p->row, "page",
                     p->page ? json_integer(p->page) : json_null(), "question", question, "heading", heading, "text",
                     passage_json(p), "score", (json_int_t)score, "same", (int)same_before(t, p->source), "rows",
                     has_row(t, p));
}

json_t *document_search_json(const struct documents_found *f)
{
    static const char *const fits[] = {"none", "near", "answer"};
    json_t *sources = json_array(), *missing = json_array();
    const uint32_t count = f->ranking.fit == RANKING_ANSWER ? 1 : f->ranking.count;
    for (uint32_t i = 0; i < count; i++)
        json_array_append_new(sources, source_json(f->set, f->ranking.passages[i], f->ranking.scores[i]));
    for (uint32_t i = 0; i < USUAL_MODELS; i++)
        if (f->missing >> i & 1) json_array_append_new(missing, json_string(usual_models[i].source));
    return json_pack("{s:s, s:s, s:f, s:I, s:I, s:o, s:o}", "fit", fits[f->ranking.fit], "by",
                     f->by_meaning ? "meaning" : "words", "ms", (double)f->took_us / 1000, "passages",
                     (json_int_t)f->set->passages.count, "encoded", (json_int_t)f->set->embedded, "sources", sources,
                     "missing", missing);
}

// ---- the session ----

static void closed(struct session *s)
{
    struct search *q = s->state;
    if (q->question) documents_cancel(q->question);
    if (q->choice) passage_choice_cancel(q->choice);
    json_decref(q->found);
    free(q);
}

// Goes on with the result, which may be NULL.
static void go_on(struct search *q, json_t *found)
{
    const struct search was = *q;
    was.session->state = NULL;
    was.session->hooks = (struct session_hooks){0};
    free(q);
    was.next(was.all, was.session, found);
}

static void chosen(void *context, size_t which)
{
    struct search *q = context;
    json_t *found = q->found;
    q->choice = NULL;
    if (which == PASSAGE_CHOICE_STOPPED) return;
    q->found = NULL;
    document_search_choose(found, which);
    go_on(q, found);
}

static void answered(void *context, const struct documents_found *found)
{
    struct search *q = context;
    struct session *s = q->session;
    q->question = NULL;
    if (found->err == CORE_ERR_INTERRUPTED) return;  // the peer is stopping
    if (found->err && q->given) {
        session_fail(s, found->err, "give other documents with --with, or ask without them",
                     "the documents can't be searched: %s", core_error_text(found->err));
        return;
    }
    json_t *json = found->err ? NULL : document_search_json(found);
    if (json && !answer_way_look(json, s->request, q->text, found->set)) {
        json_decref(json);
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "the documents can't be read as a whole");
        return;
    }
    const char *taught = q->taught ? session_text(s, "model") : NULL;
    if (json) q->choice = passage_choice_narrow(q->all, taught, q->text, q->certain, json, chosen, q);
    if (q->choice)
        q->found = json;
    else
        go_on(q, json);
}

const char *document_search_before(const json_t *messages, char out[FOLLOW_UP_BEFORE])
{
    size_t questions = 0, at = FOLLOW_UP_BEFORE;  // `out` is filled from its end
    for (size_t i = json_array_size(messages); i--;) {
        const json_t *message = json_array_get(messages, i), *content = json_object_get(message, "content");
        const struct slice text = {(const uint8_t *)json_string_value(content), json_string_length(content)};
        const char *role = json_string_value(json_object_get(message, "role"));
        if (!role || strcmp(role, "user") != 0) continue;
        const bool follows = text.size && follow_up_is(text);
        if (!text.size || text.size > BEFORE_MOST || (!questions && !follows)) break;
        // Of a long chain the latest ones stay, and room for its first question.
        if (!questions++ || (follows && text.size + 1 + BEFORE_MOST >= at)) continue;
        out[at - 1] = at == FOLLOW_UP_BEFORE ? 0 : '\n';
        at -= text.size + 1;
        for (size_t k = 0; k < text.size; k++) out[at + k] = (char)(text.data[k] < ' ' ? ' ' : text.data[k]);
        if (!follows) break;
    }
    return at < FOLLOW_UP_BEFORE ? out + at : NULL;
}

bool document_search_start(struct serving *all, struct session *s, const char *question, document_search_next next)
{
    const bool given = json_array_size(json_object_get(s->request, "documents")) > 0;
    bool taught = false;
    if (!given && json_is_false(json_object_get(s->request, "search"))) return false;
    json_t *sources = given ? json_incref(json_object_get(s->request, "documents"))
                            : served_documents_for_owner(all, session_text(s, "model"), &taught);
    struct search *q = json_array_size(sources) ? calloc(1, sizeof *q) : NULL;
    if (!json_array_size(sources)) {
        json_decref(sources);
        return false;
    }
    const int file = given ? session_take_file(s) : -1;
    if (!q) {
        json_decref(sources);
        if (file >= 0) close(file);
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "the documents can't be searched");
        return true;
    }
    // A text that is to go on is seldom a question, and passages to quote must fit.
    const bool asks = json_object_get(s->request, "messages") != NULL, quotes = session_text(s, "way");
    *q = (struct search){.all = all,
                         .session = s,
                         .next = next,
                         .given = given,
                         .taught = taught,
                         .certain = !given && (!asks || (taught && quotes)),
                         .text = question};
    char before[FOLLOW_UP_BEFORE];
    const struct documents_order order = {.file = file,
                                          .sources = sources,
                                          .question = question,
                                          .before =
                                              document_search_before(json_object_get(s->request, "messages"), before),
                                          .encoder = session_text(s, "encoder")};
    q->question = documents_ask(all->documents, &order, &(struct documents_asker){answered, q});
    json_decref(sources);
    if (!q->question) {
        free(q);
        if (!given) return false;
        session_fail(s, CORE_ERR_USAGE, "`mycel data ls` lists the texts; the limit is 4096 files",
                     "a document of the request is missing, or there are too many");
        return true;
    }
    s->state = q;
    s->hooks = (struct session_hooks){.closed = closed};
    return true;
}

// ---- using it ----

static const char *field(const json_t *source, const char *key)
{
    return json_string_value(json_object_get(source, key));
}

// The question, or the heading of prose, or else the document's name.
const char *document_search_title(const json_t *source)
{
    const char *question = field(source, "question"), *heading = field(source, "heading");
    return question ? question : heading ? heading : field(source, "document");
}

// Its title, which a file in a folder has behind its path.
static void add_title(struct text *out, const json_t *source)
{
    const char *folder = field(source, "folder"), *document = field(source, "document");
    const char *title = document_search_title(source);
    const char *const parts[] = {folder, "/", document, ": "};
    for (size_t i = 0; folder && i < (title == document ? 2 : 4); i++) text_add(out, parts[i], strlen(parts[i]));
    text_add(out, title, strlen(title));
}

static bool same_title(const json_t *a, const json_t *b)
{
    return strcmp(document_search_title(a), document_search_title(b)) == 0 &&
           json_equal(json_object_get(a, "folder"), json_object_get(b, "folder")) &&
           (!field(a, "folder") || strcmp(field(a, "document"), field(b, "document")) == 0);
}

char *document_search_answer(const json_t *found)
{
    const json_t *sources = json_object_get(found, "sources"), *source;
    struct text out = {0};
    size_t i;
    if (!json_array_size(sources)) return NULL;
    if (strcmp(field(found, "fit"), "answer") == 0) return strdup(field(json_array_get(sources, 0), "text"));
    json_array_foreach(sources, i, source)
    {
        const char *text = field(source, "text");
        const bool same = i && same_title(source, json_array_get(sources, i - 1));
        if (i) text_add(&out, "\n", 1);
        if (!same) add_title(&out, source);
        text_add(&out, same ? "  " : "\n  ", same ? 2 : 3);
        text_add(&out, text, strlen(text));
    }
    text_add(&out, "", 1);
    return out.data;
}

void document_search_be_certain(json_t *found)
{
    if (strcmp(field(found, "fit"), "near") != 0) return;
    json_object_set_new(found, "fit", json_string("none"));
    json_array_clear(json_object_get(found, "sources"));
}

void document_search_choose(json_t *found, size_t which)
{
    json_t *sources = json_object_get(found, "sources");
    if (which < json_array_size(sources)) {
        json_t *one = json_pack("[O]", json_array_get(sources, which));
        json_object_set_new(found, "fit", json_string("answer"));
        json_object_set_new(found, "sources", one);
    } else if (strcmp(field(found, "by"), "words") == 0) {
        document_search_be_certain(found);
    }
}

json_t *document_search_citations(const json_t *found, bool quoted)
{
    const json_t *source;
    json_t *list = json_array();
    size_t i;
    json_array_foreach(json_object_get(found, "sources"), i, source)
    {
        const char *question = field(source, "question");
        const bool rows = json_is_true(json_object_get(source, "rows"));
        const struct reply_passage passage = {.number = (uint32_t)i,
                                              .file = field(source, "document"),
                                              .heading = question ? question : field(source, "heading"),
                                              .same = (uint32_t)json_integer_value(json_object_get(source, "same")),
                                              .row = rows ? (uint32_t)json_integer_value(json_object_get(source, "row"))
                                                          : 0,
                                              .page = (uint32_t)json_integer_value(json_object_get(source, "page")),
                                              .text = field(source, "text")};
        if (!quoted || i < DOCUMENT_SEARCH_QUOTED) json_array_append_new(list, reply_citation(&passage));
    }
    return list;
}

json_t *document_search_told(json_t *found)
{
    json_t *source;
    size_t i;
    json_array_foreach(json_object_get(found, "sources"), i, source)
    {
        json_object_del(source, "text");
        json_object_del(source, "passage");
        json_object_del(source, "same");
        json_object_del(source, "rows");
    }
    json_object_del(found, "whole");
    return found;
}
