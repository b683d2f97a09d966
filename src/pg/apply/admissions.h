/*
 * admissions.h
 *	  Lets a former leader with void commits learn of new members.
 */
#ifndef RP_APPLY_ADMISSIONS_H
#define RP_APPLY_ADMISSIONS_H

#include "postgres.h"

#include "node/shmem.h"

/* Register the admissions that such a node stores, but cannot apply. Call between transactions. */
void rp_admissions_upkeep(RpNode *node);

#endif /* RP_APPLY_ADMISSIONS_H */
