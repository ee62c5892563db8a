#include "llm/tools/data/choices.h"

#include "core/check.h"
#include "tools/cli/output.h"

enum { SPEAKERS_TOLD = 32 };

static json_t *index_json(int index)
{
    return index < 0 ? json_null() : json_integer(index);
}

static json_t *columns_json(const struct columns_named *c)
{
    json_t *list = json_array();
    for (int i = 0; i < c->count; i++)
        json_array_append_new(
            list, json_pack("{s:o, s:o}", "name", output_text(c->names[i]), "word", output_text(c->words[i])));
    return list;
}

static json_t *speakers_json(const struct talks *t)
{
    json_t *list = json_array();
    for (size_t i = 0; i < t->name_count && i < SPEAKERS_TOLD; i++)
        json_array_append_new(list, json_pack("{s:o, s:I}", "name", output_text(t->names[i].name), "messages",
                                              (json_int_t)t->names[i].messages));
    return list;
}

json_t *choices_json(const struct source_summary *summary, const struct talks *talks)
{
    const struct columns_named *c = &summary->rows.columns;
    json_t *o = json_pack("{s:o, s:o, s:o, s:o}", "columns", c->count ? columns_json(c) : json_null(), "question",
                          index_json(c->count ? c->question : -1), "answer", index_json(c->count ? c->answer : -1),
                          "speakers", talks->name_count ? speakers_json(talks) : json_null());
    check(o);
    return o;
}
