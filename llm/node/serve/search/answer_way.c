#include "llm/node/serve/search/answer_way.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/files/json.h"
#include "core/utf8.h"
#include "llm/node/documents/text_set.h"
#include "llm/node/serve/search/document_search.h"
#include "llm/search/whole_question.h"

enum { PART_BYTES = 4000, PART_LEAST = 400, NOTE_SHARE = 4, TOKEN_BYTES = 10 /* of a note: generous */ };

static const char *const names[] = {[ANSWER_WAY_PASSAGES] = "passages",
                                    [ANSWER_WAY_WRITTEN] = "written",
                                    [ANSWER_WAY_SUMMARY] = "summary",
                                    [ANSWER_WAY_COMPUTED] = "computed",
                                    [ANSWER_WAY_DECLINED] = "declined"};

static const char *field(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

static size_t number(const json_t *object, const char *key)
{
    return (size_t)json_integer_value(json_object_get(object, key));
}

bool answer_way_is_valid(const json_t *request)
{
    const json_t *by = json_object_get(request, "answer_by");
    return !by || json_is(by, "passages") || json_is(by, "model");
}

// ---- the documents as a whole ----

// Documents' bytes may be anything.
static json_t *text_of(char *bytes, size_t size)
{
    uint8_t *good = malloc(UTF8_GROWTH * size + 1);
    for (size_t i = 0; i < size; i++)
        if (!bytes[i]) bytes[i] = ' ';
    json_t *text =
        good ? json_stringn((char *)good, utf8_repair((struct slice){(const uint8_t *)bytes, size}, good)) : NULL;
    free(good);
    return text;
}

// A file's name as its user knows it: with its folder.
static json_t *title_of(const struct text_source *s)
{
    return json_pack("s++", s->folder, s->folder[0] ? "/" : "", s->name);
}

bool answer_way_look(json_t *found, const json_t *request, const char *question, const struct text_set *set)
{
    const json_t *given = json_object_get(request, "documents");
    if (!json_object_get(request, "answer_by") || !json_array_size(given)) return true;
    const char **titles = calloc(set->source_count, sizeof *titles);
    json_t *kept = json_array();
    struct whole_answer a = {0};
    bool good = titles != NULL;
    for (uint32_t i = 0; good && i < set->source_count; i++) {
        good = !json_array_append_new(kept, title_of(&set->sources[i]));
        titles[i] = json_string_value(json_array_get(kept, i));
    }
    good = good && whole_question_answer(question, &set->passages, titles, &a);
    if (good && a.kind)
        good = !json_object_set_new(found, "whole",
                                    json_pack("{s:i, s:o}", "kind", (int)a.kind, "text", text_of(a.text, a.size)));
    free(titles);
    json_decref(kept);
    free(a.text);
    return good;
}

// ---- choosing ----

bool answer_way_needs_model(const json_t *found, const json_t *request)
{
    return number(json_object_get(found, "whole"), "kind") == WHOLE_SUMMARY ||
           json_is(json_object_get(request, "answer_by"), "model");
}

// Words alone can't tell a general question from one in other words, to which the model would invent an answer.
static bool decline_wordless(json_t *found, const json_t *request)
{
    static const char wordless[] = "No passage has the words of this question. The documents may use other words.";
    const bool given = json_array_size(json_object_get(request, "documents")) > 0;
    if (!given || !json_is(json_object_get(found, "by"), "words")) return false;
    if (json_array_size(json_object_get(found, "sources")) || json_object_get(found, "whole")) return false;
    return !json_object_set_new(found, "whole", json_pack("{s:i, s:s}", "kind", WHOLE_REFUSED, "text", wordless));
}

static enum answer_way choose(json_t *found, const json_t *by, bool may_read)
{
    static const char withheld[] = "No summary: other machines compute this model, and get no documents of yours.";
    json_t *whole = json_object_get(found, "whole");
    const size_t kind = number(whole, "kind");
    if (kind == WHOLE_SUMMARY && !may_read) json_object_set_new(whole, "text", json_string(withheld));
    if (kind == WHOLE_SUMMARY) return may_read ? ANSWER_WAY_SUMMARY : ANSWER_WAY_DECLINED;
    if (kind == WHOLE_COMPUTED) return ANSWER_WAY_COMPUTED;
    if (kind == WHOLE_REFUSED) return ANSWER_WAY_DECLINED;
    if (!json_array_size(json_object_get(found, "sources"))) return whole ? ANSWER_WAY_DECLINED : ANSWER_WAY_NONE;
    // A passage may state the number, but the model would guess it from a few rows.
    if (kind == WHOLE_DECLINED) json_object_set(found, "declined", json_object_get(whole, "text"));
    if (whole || !json_is(by, "model")) return ANSWER_WAY_PASSAGES;
    if (!may_read) json_object_set_new(found, "withheld", json_true());
    return may_read ? ANSWER_WAY_WRITTEN : ANSWER_WAY_PASSAGES;
}

enum answer_way answer_way_choose(json_t *found, const json_t *request, bool may_read)
{
    const json_t *by = json_object_get(request, "answer_by");
    if (!found || (!decline_wordless(found, request) && !by)) return ANSWER_WAY_NONE;
    const enum answer_way way = choose(found, by, may_read);
    json_t *sources = json_object_get(found, "sources");
    if (way) json_object_set_new(found, "way", json_string(names[way]));
    if (way >= ANSWER_WAY_SUMMARY) {
        json_object_set_new(found, "fit", json_string("none"));
        json_array_clear(sources);
    }
    while (way == ANSWER_WAY_WRITTEN && json_array_size(sources) > DOCUMENT_SEARCH_QUOTED)
        json_array_remove(sources, DOCUMENT_SEARCH_QUOTED);
    return way;
}

char *answer_way_text(const json_t *found)
{
    const char *text = field(json_object_get(found, "whole"), "text");
    return text ? strdup(text) : NULL;
}

// ---- prompts ----

// The documents' text comes first, and the user has the last word.
static void write_passages(const json_t *found, const char *question, FILE *out)
{
    const json_t *source;
    size_t i;
    fputs("Text:\n", out);
    json_array_foreach(json_object_get(found, "sources"), i, source)
        fprintf(out, "%s: %s\n\n", document_search_title(source), field(source, "text"));
    fprintf(out, "According to the text, answer briefly: %s", question);
}

static struct slice rest_of(const json_t *whole)
{
    const json_t *text = json_object_get(whole, "text");
    const size_t at = number(whole, "at");
    return (struct slice){(const uint8_t *)json_string_value(text) + at, json_string_length(text) - at};
}

// Once a text is read, its notes are the text. Each is cut to a share of a part, so that texts get shorter.
static bool replace_by_notes(json_t *whole, size_t most)
{
    const json_t *note;
    char *text = NULL;
    size_t size, i;
    FILE *out = open_memstream(&text, &size);
    if (!out) return false;
    json_array_foreach(json_object_get(whole, "notes"), i, note)
    {
        struct slice said = json_slice(note);
        if (said.size > most / NOTE_SHARE) said.size = utf8_whole((struct slice){said.data, most / NOTE_SHARE});
        fprintf(out, "%.*s\n", (int)said.size, json_string_value(note));
    }
    const bool good = !fclose(out) && !json_object_set_new(whole, "text", json_stringn(text, size));
    json_object_del(whole, "notes");
    json_object_del(whole, "at");
    free(text);
    return good;
}

static bool write_part(json_t *whole, const char *question, size_t most, struct answer_way_prompt *p, FILE *out)
{
    if (number(whole, "at") && !rest_of(whole).size && !replace_by_notes(whole, most)) return false;
    struct slice rest = rest_of(whole);
    const size_t at = number(whole, "at"), size = whole_question_part(rest, most);
    const bool last = !at && size == rest.size;
    // Asked only "Summarise this", a small model copies a short text.
    fprintf(out, "Text:\n%.*s\n\n%s%s", (int)size, (const char *)rest.data, last ? question : "",
            last ? "\nAnswer with a summary of the whole text, in a few sentences."
                 : "Summarise the text above in three sentences.");
    if (last) return true;
    if (!at) json_object_set_new(whole, "notes", json_array());
    json_t *notes = json_object_get(whole, "notes");
    p->note_tokens = (uint32_t)(most / TOKEN_BYTES / NOTE_SHARE);
    p->parts = (uint32_t)json_array_size(notes);
    p->part = p->parts + 1;
    for (size_t next; rest.size; p->parts++, rest = (struct slice){rest.data + next, rest.size - next})
        next = whole_question_part(rest, most);
    return !json_array_append_new(notes, json_string("")) &&
           !json_object_set_new(whole, "at", json_integer((json_int_t)(at + size)));
}

struct answer_way_prompt answer_way_prompt(json_t *found, const char *question, uint32_t context)
{
    // A token has a byte or more, and half of the context is left for the rest.
    const size_t most = !context || context / 2 > PART_BYTES ? PART_BYTES
                        : context / 2 < PART_LEAST           ? PART_LEAST
                                                             : context / 2;
    json_t *whole = json_object_get(found, "whole");
    struct answer_way_prompt p = {0};
    size_t size;
    FILE *out = open_memstream(&p.text, &size);
    if (!out) return p;
    if (!whole) write_passages(found, question, out);
    const bool good = !whole || write_part(whole, question, most, &p, out);
    if (!fclose(out) && good) return p;
    free(p.text);
    return (struct answer_way_prompt){0};
}

void answer_way_note(json_t *found, const char *piece)
{
    json_t *notes = json_object_get(json_object_get(found, "whole"), "notes");
    const size_t last = json_array_size(notes) - 1;
    json_t *longer = json_pack("s+", json_string_value(json_array_get(notes, last)), piece);
    if (longer) json_array_set_new(notes, last, longer);
}
