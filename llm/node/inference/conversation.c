#include "llm/node/inference/conversation.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MESSAGES_MAX = 4096 };

void conversation_add(struct writer *w, struct slice role, struct slice content)
{
    write_slice(w, role);
    write_slice(w, content);
}

static bool is_from(const struct chat_message *m, const char *role)
{
    return m->role.size == strlen(role) && memcmp(m->role.data, role, m->role.size) == 0;
}

static size_t bytes_of(const struct chat_message *messages, size_t count)
{
    size_t bytes = 1;
    for (size_t i = 0; i < count; i++) bytes += messages[i].content.size;
    return bytes;
}

// Questions are left out together with their answers; the last message stays.
static enum core_err encode(const struct chat *chat, struct chat_message *messages, size_t count, size_t room,
                            struct conversation_prompt *out, char *why)
{
    const size_t system = count > 0 && is_from(messages, "system");
    for (;;) {
        struct chat_tokens encoded = {0};
        enum core_err err = chat_encode_why(chat, messages, count, CHAT_ANSWER, &encoded, why);
        out->tokens = encoded.tokens;
        out->count = encoded.count;
        if (err || out->count < room) return err;
        const size_t bytes = bytes_of(messages, count) * room / out->count;  // approximate size that fits
        size_t dropped = 0;
        for (size_t i = system + 1; i < count && (!dropped || bytes_of(messages + dropped, count - dropped) > bytes);
             i++)
            if (is_from(&messages[i], "user")) dropped = i - system;
        if (!dropped) return CORE_ERR_OK;  // a single question that is too long, which the caller reports
        if (system) messages[dropped] = messages[0];
        messages += dropped;
        count -= dropped;
        out->left_out += dropped;
        free(out->tokens);
    }
}

enum core_err conversation_encode(const struct loaded_model *m, struct slice conversation, uint32_t context,
                                  uint64_t max_tokens, struct conversation_prompt *out, char *why)
{
    struct reader r = reader_over(conversation.data, conversation.size);
    struct chat_message *messages = malloc(MESSAGES_MAX * sizeof *messages);
    const uint64_t answer = max_tokens < context / 4 ? max_tokens : context / 4;
    size_t count = 0;
    *out = (struct conversation_prompt){0};
    if (!messages) return CORE_ERR_NO_MEMORY;
    while (r.at < r.size && !r.failed && count < MESSAGES_MAX) {
        messages[count].role = read_slice(&r, r.size);
        messages[count++].content = read_slice(&r, r.size);
    }
    enum core_err err = reader_finished(&r) ? CORE_ERR_OK : CORE_ERR_TOO_LARGE;
    if (!err && !m->chats) err = CORE_ERR_UNSUPPORTED;
    if (err == CORE_ERR_UNSUPPORTED) snprintf(why, CONFIG_WHY_SIZE, "%s", m->no_chat);
    if (!err) err = encode(&m->chat, messages, count, context - answer, out, why);
    free(messages);
    return err;
}
