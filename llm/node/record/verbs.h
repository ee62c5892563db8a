// Verbs about records (docs/reference/json.md). Loop's thread.
#ifndef LLM_NODE_RECORD_VERBS_H
#define LLM_NODE_RECORD_VERBS_H

struct session;
struct work_parts;

void verb_record_export(struct work_parts *p, struct session *s);
void verb_record_follow(struct work_parts *p, struct session *s);
void verb_record_public(struct work_parts *p, struct session *s);
void verb_record_show(struct work_parts *p, struct session *s);

#endif
