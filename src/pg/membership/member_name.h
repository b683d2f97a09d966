/*
 * member_name.h
 *	  Finds the member that an argument of an SQL function names.
 */
#ifndef RP_MEMBERSHIP_MEMBER_NAME_H
#define RP_MEMBERSHIP_MEMBER_NAME_H

#include "node/shmem.h"

/*
 * Return the slot of the present member whose name or node id is `name`, or -1 if there is none.
 * The member can be this node itself. Raise an ERROR if several members have the name.
 */
int rp_member_find(RpNode *node, const char *name);

/*
 * Return the slot of the present member whose name or node id is `name`. Raise an ERROR if there is
 * none, or if several members have the name.
 */
int rp_member_required(RpNode *node, const char *name);
/*
 * Return the slot of the present member with this name, or raise an ERROR. Unlike
 * rp_member_required(), this refuses a node id, because the placement labels of tables contain
 * names.
 */
int rp_member_of_name(RpNode *node, const char *name);

#endif /* RP_MEMBERSHIP_MEMBER_NAME_H */
