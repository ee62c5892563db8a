#include "llm/api/passages.h"

#include <string.h>

#include "llm/model/files/json.h"

static bool is_user(struct slice role)
{
    return role.size == 4 && memcmp(role.data, "user", 4) == 0;
}

struct slice passages_question(const struct request *r)
{
    const struct chat_message *last = r->message_count ? &r->messages[r->message_count - 1] : NULL;
    const bool formed = r->tools || r->has_tool_messages || r->grammar || r->grammar_field || r->n > 1 || r->logprobs ||
                        r->ignore_end || r->load_only;
    if (r->kind != REQUEST_CHAT || formed || r->documents == DOCUMENTS_OFF || !last || !is_user(last->role))
        return (struct slice){0};
    return last->content;
}

bool passages_ask(struct request *r, const char *question)
{
    json_t *text = request_keep(r, json_string(question));
    json_t *last = json_array_get(r->conversation, json_array_size(r->conversation) - 1);
    if (!text || !last || json_object_set(last, "content", text)) return false;
    r->messages[r->message_count - 1].content = json_slice(text);
    return true;
}

bool passages_read_way(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    static const char *const ways[] = {[DOCUMENTS_AUTO] = "auto", [DOCUMENTS_QUOTE] = "quote", [DOCUMENTS_OFF] = "off"};
    for (int i = DOCUMENTS_AUTO; i <= DOCUMENTS_OFF; i++) {
        if (!json_is(value, ways[i])) continue;
        r->documents = (enum request_documents)i;
        return true;
    }
    return request_wrong(why, name, "auto, quote or off");
}
