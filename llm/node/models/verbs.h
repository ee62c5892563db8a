// Verbs about models (docs/reference/json.md). Loop's thread.
#ifndef LLM_NODE_MODELS_VERBS_H
#define LLM_NODE_MODELS_VERBS_H

struct base_models;
struct devices;
struct keeper;
struct models;
struct runs;
struct session;

void verb_model_add(struct runs *runs, struct models *models, struct devices *devices, struct session *s);
void verb_model_export(struct runs *runs, struct base_models *bases, struct session *s);
void verb_model_remove(struct runs *runs, struct models *models, struct keeper *keeper, struct session *s);
void verb_model_show(struct runs *runs, struct session *s);
void verb_models(struct runs *runs, struct session *s);

#endif
