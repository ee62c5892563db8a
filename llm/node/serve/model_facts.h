// Facts about a model that programs can ask, for lists, wherever it is. Pure.
#ifndef LLM_NODE_SERVE_MODEL_FACTS_H
#define LLM_NODE_SERVE_MODEL_FACTS_H

#include <stdbool.h>
#include <stdint.h>

enum { API_NAME_SIZE = 128 };  // of a name in the API's list

struct model_facts {
    bool ready;
    uint32_t context, width;
    char family[32];
    bool embeds, ranks;  // neither: it writes texts
    bool chats, thinks;
    bool unsigned_answers;  // by another program, so there are no receipts
};

#endif
