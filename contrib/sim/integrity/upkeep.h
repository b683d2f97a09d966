/*
 * upkeep.h
 *	  What the apply worker does between commit groups.
 */
#ifndef INTEGRITY_UPKEEP_H
#define INTEGRITY_UPKEEP_H

#include "state.h"

bool upkeep_is_due(const Node *node);
void upkeep_step(Node *node);
void upkeep_forget(Node *node);

#endif /* INTEGRITY_UPKEEP_H */
