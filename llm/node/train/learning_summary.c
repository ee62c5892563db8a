#include "llm/node/train/learning_summary.h"

#include <math.h>
#include <string.h>

#include "llm/model/text/tokenizer.h"

void learning_summary_add(void *learned, uint64_t place, uint32_t tokens, double loss)
{
    struct learning_summary *l = learned;
    for (uint32_t i = 0; i < l->count; i++)
        if (l->answers[i].place == place) return;  // several windows may contain the same answer
    if (l->count == LEARNING_SUMMARY_MAX) return;
    l->answers[l->count].place = place;
    l->answers[l->count].tokens = tokens;
    l->answers[l->count++].loss = loss;
}

static json_t *text_of(const struct dataset *data, const struct model_config *config, const struct tokenizer *t,
                       uint64_t place, uint32_t tokens)
{
    char text[LEARNING_SUMMARY_TEXT];
    size_t size = 0;
    for (uint32_t i = 0; i < tokens && size < sizeof text; i++) {
        const uint32_t token = data_token(config, data->held_out, place + i) & DATA_ID;
        if (tokenizer_is_control(t, token)) continue;
        const size_t room = sizeof text - size, piece = tokenizer_piece(t, token, (uint8_t *)text + size, room);
        size += piece < room ? piece : room;
    }
    while (size && strchr(" \n", text[size - 1])) size--;
    json_t *told = json_stringn(text, size);
    while (!told && size) told = json_stringn(text, --size);  // removes an incomplete character
    return told ? told : json_string("");
}

json_t *learning_summary_json(const struct learning_summary *before, const struct learning_summary *now,
                              const struct dataset *data, const struct model_config *config, const struct tokenizer *t)
{
    uint32_t both = 0, likelier = 0, most = UINT32_MAX;
    double gain = 0;
    for (uint32_t i = 0; i < now->count; i++) {
        uint32_t k = 0;
        while (k < before->count && before->answers[k].place != now->answers[i].place) k++;
        if (k == before->count) continue;
        const double less = before->answers[k].loss - now->answers[i].loss;
        both++;
        likelier += less > 0;
        if (less <= gain) continue;
        gain = less;
        most = i;
    }
    if (!both) return NULL;
    const bool any = most != UINT32_MAX;
    return json_pack("{s:i, s:i, s:o, s:o}", "answers", (int)both, "likelier", (int)likelier, "most",
                     any ? text_of(data, config, t, now->answers[most].place, now->answers[most].tokens) : json_null(),
                     "times", any ? json_real(exp(gain < 600 ? gain : 600)) : json_null());
}
