/*
 * notification_list.c
 *	  Notifications that a process keeps in memory, in their order.
 *
 * The server has such a list for each transaction, but does not show it. Subtransactions are
 * numbered in the order in which they begin, so a rollback removes only the end of a list.
 *
 * Called by sql/notify.c and apply/write/notifications.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/memutils.h"

#include "support/notification_list.h"

/*
 * A row trigger often repeats a few notifications. Duplicates are searched among this many entries.
 * The server removes the others when it delivers them.
 */
#define RECENT_ENTRIES 8

static bool
is_recent(RpNotificationList *list, const char *channel, const char *payload, uint64 unit)
{
	dlist_iter iter;
	int compared = 0;

	dlist_reverse_foreach(iter, &list->entries)
	{
		const RpNotification *entry = dlist_container(RpNotification, link, iter.cur);

		if (entry->unit != unit || ++compared > RECENT_ENTRIES)
			break;
		if (strcmp(entry->payload, payload) == 0 && strcmp(entry->channel, channel) == 0)
			return true;
	}
	return false;
}

void
rp_notification_add(RpNotificationList *list, const char *channel, const char *payload, uint64 unit)
{
	Size channel_size = strlen(channel) + 1;
	Size payload_size = strlen(payload) + 1;
	RpNotification *entry;

	if (is_recent(list, channel, payload, unit))
		return;
	if (list->memory == NULL)
		list->memory = AllocSetContextCreate(TopMemoryContext, "replp2p notifications",
											 ALLOCSET_DEFAULT_SIZES);
	entry = MemoryContextAlloc(list->memory,
							   offsetof(RpNotification, channel) + channel_size + payload_size);
	entry->made_in = GetCurrentSubTransactionId();
	entry->unit = unit;
	memcpy(entry->channel, channel, channel_size);
	entry->payload = memcpy(entry->channel + channel_size, payload, payload_size);
	dlist_push_tail(&list->entries, &entry->link);
	list->bytes += GetMemoryChunkSpace(entry);
}

RpNotification *
rp_notification_first(RpNotificationList *list)
{
	return dlist_is_empty(&list->entries)
			   ? NULL
			   : dlist_head_element(RpNotification, link, &list->entries);
}

void
rp_notification_remove(RpNotificationList *list, RpNotification *entry)
{
	list->bytes -= GetMemoryChunkSpace(entry);
	dlist_delete(&entry->link);
	pfree(entry);
	if (dlist_is_empty(&list->entries))
		MemoryContextReset(list->memory);
}

void
rp_notifications_roll_back(RpNotificationList *list, SubTransactionId subtransaction)
{
	while (!dlist_is_empty(&list->entries))
	{
		RpNotification *last = dlist_tail_element(RpNotification, link, &list->entries);

		if (last->made_in < subtransaction)
			break;
		rp_notification_remove(list, last);
	}
}

void
rp_notifications_keep(RpNotificationList *list)
{
	dlist_iter iter;

	dlist_reverse_foreach(iter, &list->entries)
	{
		RpNotification *entry = dlist_container(RpNotification, link, iter.cur);

		if (entry->made_in == InvalidSubTransactionId)
			break;
		entry->made_in = InvalidSubTransactionId;
	}
}
