"""Everything that opens something is replaced while a cluster works."""

from clusters import ClusterTest
from programs import only_full
from rotation import rotate_certificates, strict_load
from sealed import keys_of, places_with, rotate_sealing_key
from test_tokens import rotate_token_key


class Rotation(ClusterTest):
    @only_full
    def test_all_certificates_and_keys_change_under_load_without_an_error(self) -> None:
        cluster = self.start()
        cluster.pay(2_000)
        old_keys = keys_of(cluster)
        with strict_load(cluster) as load:
            self.assertEqual(
                places_with("Berlin, DE", cluster, old_keys) - {"data/checkpoints"}, {"transactions", "data/log"}
            )
            rotate_certificates(cluster, load)
            rotate_token_key(cluster, load.await_progress)
            rotate_sealing_key(cluster)
        self.assertEqual(places_with("Berlin, DE", cluster, old_keys), set())
        print(f"{sum(load.paid.values())} payments and as many reads, {len(load.errors)} errors")
