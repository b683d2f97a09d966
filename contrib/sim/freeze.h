/*
 * freeze.h
 *	  Freezes the logs of former members.
 */
#ifndef SIM_FREEZE_H
#define SIM_FREEZE_H

#include "node_state.h"

/*
 * Freeze the logs of former members, and announce this. The links to them are closed, because links
 * follow the loaded members.
 */
void freeze_former_members(Node *node);

#endif /* SIM_FREEZE_H */
