/*
 * progress.c
 *	  Shows the progress of a join, and distinguishes persistent errors from transient ones.
 */
#include "postgres.h"

#include "join/progress.h"
#include "node/subjects/join_progress.h"

void
rp_join_phase_set(RpNode *node, const char *phase, const char *waits_for)
{
	LWLockAcquire(&node->join->lock, LW_EXCLUSIVE);
	strlcpy(node->join->phase, phase, sizeof(node->join->phase));
	strlcpy(node->join->waits_for, waits_for != NULL ? waits_for : "",
			sizeof(node->join->waits_for));
	LWLockRelease(&node->join->lock);
	ConditionVariableBroadcast(&node->status_cv);
}

/*
 * Persistent errors mean that something is missing here, or that this server refuses a statement or
 * value.
 */
bool
rp_join_error_lasts(int sqlstate)
{
	switch (ERRCODE_TO_CATEGORY(sqlstate))
	{
		case ERRCODE_FEATURE_NOT_SUPPORTED:
		case ERRCODE_DATA_EXCEPTION:
		case ERRCODE_INTEGRITY_CONSTRAINT_VIOLATION:
		case ERRCODE_SYNTAX_ERROR_OR_ACCESS_RULE_VIOLATION:
		case ERRCODE_PROGRAM_LIMIT_EXCEEDED:
			return true;
		default:
			return sqlstate == ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE ||
				   sqlstate == ERRCODE_CONFIGURATION_LIMIT_EXCEEDED ||
				   sqlstate == ERRCODE_UNDEFINED_FILE;
	}
}

void
rp_join_errors_forget(RpNode *node)
{
	LWLockAcquire(&node->join->lock, LW_EXCLUSIVE);
	node->join->last_error.message[0] = '\0';
	node->join->nfailures = 0;
	LWLockRelease(&node->join->lock);
}
