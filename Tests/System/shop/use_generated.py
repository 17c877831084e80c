"""Uses a generated Python client: the calls of a checkout, and every read that needs no argument."""

import inspect
import os

import openapi_client as api

settings = api.Configuration(
    host=os.environ["REDOUBT_URLS"].split()[0],
    access_token=os.environ["REDOUBT_TOKEN"],
    ssl_ca_cert=os.environ["REDOUBT_CACERT"],
)
client = api.ApiClient(settings)
transactions = api.TransactionsApi(client)
fields = {"card": "fp_1", "age": 3, "prepaid": True}
document = {"user_id": "python", "amount": "12000.50", "currency": "EUR", "merchant": "Shop", "fields": fields}
payment = api.NewTransaction.from_dict(document | {"reference": "python-1"})

assert transactions.post_transaction(payment, dry_run=True).dry_run is True
result = transactions.post_transaction(payment, prefer="wait")
assert result.decision == "review", result
assert transactions.post_transaction(payment).transaction_id == result.transaction_id
transactions.post_outcome("python-1", api.Outcome.from_dict({"outcome": "authorised", "provider_reference": "ch_py"}))
api.LabelsApi(client).label_transaction("ch_py", api.Label(label="fraud", source="chargeback"))
stored = transactions.get_transaction("python-1")
assert (stored.amount, stored.outcome, stored.label.label) == ("12000.50", "authorised", "fraud"), stored
assert stored.to_dict()["fields"] == fields, stored
assert len(transactions.list_transactions(user_id="python").transactions) == 1
assert api.AlertsApi(client).get_alert("python-1").state == "confirmed"
api.LabelsApi(client).withdraw_label("python-1", source="chargeback")
assert len(api.DataApi(client).export_user("python").label_withdrawals) == 1

typed = api.NewTransaction.from_dict(document | {"location": "x" * 300, "fields": {"a note": "x" * 2000}})
assert len(transactions.post_transaction(typed, prefer="wait").warnings) == 2

count = 0
for group in (value(client) for name, value in vars(api).items() if name.endswith("Api")):
    for name, method in inspect.getmembers(group, inspect.ismethod):
        is_read = name.startswith(("get_", "list_")) and hasattr(group, f"{name}_with_http_info")
        if is_read and all(one.default is not one.empty for one in inspect.signature(method).parameters.values()):
            try:
                method()
                count += 1
            except api.ApiException as error:
                # This cluster has no Kafka, backups or sign-on.
                assert error.status in (404, 409, 422), (name, error)
assert count >= 25, count
