// Reads a chat exported from WhatsApp, one line at a time. Each message begins with its date and time, in the format of
// the phone's country; a date is only used to start a new conversation when it changes. One thread.
#ifndef LLM_TOOLS_DATA_WHATSAPP_H
#define LLM_TOOLS_DATA_WHATSAPP_H

#include "llm/tools/data/talk.h"

enum { WHATSAPP_NAME = 128 };

struct whatsapp {
    bool open;  // a message is open
    char name[WHATSAPP_NAME], day[TALK_DAY];
    size_t name_size, day_size;
    struct text_buffer text;
};

// True if `head`, a file's beginning, is such a chat.
bool whatsapp_begins(struct slice head);
void whatsapp_line(struct whatsapp *w, struct slice line, struct talks *talks);
void whatsapp_end(struct whatsapp *w, struct talks *talks);

#endif
