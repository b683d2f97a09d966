/*
 * tasks.h
 *	  What the leader worker does in each election state of its node.
 */
#ifndef RP_LEADER_TASKS_H
#define RP_LEADER_TASKS_H

#include "postgres.h"

#include "node/shmem.h"

/* Take the next step of the task, without waiting. Returns whether a step is due again soon. */
bool rp_task_continue(RpNode *node);

#endif /* RP_LEADER_TASKS_H */
