/*
 * member_name.h
 *	  The member that an argument names.
 */
#ifndef RP_MEMBERSHIP_MEMBER_NAME_H
#define RP_MEMBERSHIP_MEMBER_NAME_H

#include "node/shmem.h"

/*
 * Return the slot of the present member with this name or id, which can be this node itself. ERROR
 * if several have the name. If there is none, return -1, or raise an ERROR.
 */
int rp_member_find(RpNode *node, const char *name);
int rp_member_required(RpNode *node, const char *name);
/* The same, but the id is not enough: the labels of tables have names. */
int rp_member_of_name(RpNode *node, const char *name);

#endif /* RP_MEMBERSHIP_MEMBER_NAME_H */
