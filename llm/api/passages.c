#include "llm/api/passages.h"

#include <string.h>

#include "llm/model/files/json.h"

static bool is_user(struct slice role)
{
    return role.size == 4 && memcmp(role.data, "user", 4) == 0;
}

static bool is_assistant(struct slice role)
{
    return role.size == 9 && memcmp(role.data, "assistant", 9) == 0;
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

struct known {
    bool (*is)(const void *context, struct slice answer);
    const void *context;
};

// Is the message a known answer, or the question before one?
static bool is_left_out(const struct request *r, uint32_t i, const struct known *known)
{
    const uint32_t answer = i + is_user(r->messages[i].role);
    return answer + 1 < r->message_count && is_assistant(r->messages[answer].role) &&
           known->is(known->context, r->messages[answer].content);
}

static bool is_tools(const json_t *conversation, size_t i)
{
    return json_is(json_object_get(json_array_get(conversation, i), "role"), "tool");
}

uint32_t passages_leave_out(struct request *r, bool (*is_known)(const void *context, struct slice answer),
                            const void *context)
{
    const struct known known = {is_known, context};
    uint32_t left = 0, at = r->message_count;
    for (size_t i = json_array_size(r->conversation); i-- && at;) {
        const bool out = is_left_out(r, at - 1, &known);
        // Results of tools that follow each other are one message.
        if (!i || !is_tools(r->conversation, i) || !is_tools(r->conversation, i - 1)) at--;
        if (out) json_array_remove(r->conversation, i);
    }
    for (uint32_t i = 0; i < r->message_count; i++) {
        if (is_left_out(r, i, &known))
            left++;
        else
            r->messages[i - left] = r->messages[i];
    }
    r->message_count -= left;
    return left;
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
