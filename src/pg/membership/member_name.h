/*
 * member_name.h
 *	  Finds the member that an argument of an SQL function names.
 */
#ifndef RP_MEMBERSHIP_MEMBER_NAME_H
#define RP_MEMBERSHIP_MEMBER_NAME_H

#include "node/shmem.h"

/*
 * Return the slot of the present member with this name or id, which can be this node itself. ERROR
 * if several have the name. If there is none, rp_member_find() returns -1, and rp_member_required()
 * raises an ERROR.
 */
int rp_member_find(RpNode *node, const char *name);
int rp_member_required(RpNode *node, const char *name);
/*
 * Like rp_member_required(), but refuses an id, because the placement labels of tables contain
 * names.
 */
int rp_member_of_name(RpNode *node, const char *name);

#endif /* RP_MEMBERSHIP_MEMBER_NAME_H */
