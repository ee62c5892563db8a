// Call from a model's thread to the loop: the loop runs `call` in its next turn.
#ifndef LLM_NODE_INFERENCE_LOOP_CALL_H
#define LLM_NODE_INFERENCE_LOOP_CALL_H

struct runtime;

// Any thread. Without memory it is left out: whoever is called looks again once a second.
void loop_call(struct runtime *rt, void (*call)(void *context), void *context);

#endif
