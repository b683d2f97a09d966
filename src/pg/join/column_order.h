/*
 * column_order.h
 *	  Creates an inheritance child with the column order that it has on the sponsor.
 */
#ifndef RP_JOIN_COLUMN_ORDER_H
#define RP_JOIN_COLUMN_ORDER_H

#include "postgres.h"

#include "nodes/parsenodes.h"

#include "transfer/donor_session.h"

/*
 * If the statement is a CREATE TABLE whose columns would get a different order than on the sponsor,
 * create the table with the sponsor's order, and return true. Otherwise do nothing, and return
 * false. orders is the sponsor's list P2P_COPY_COLUMN_ORDERS. Needs a connection to SPI.
 */
bool rp_join_create_ordered(const char *text, const Node *statement, const RpJoinRows *orders);

#endif /* RP_JOIN_COLUMN_ORDER_H */
