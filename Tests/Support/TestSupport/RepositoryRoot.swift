package import Foundation

/// The checkout, for tests that read its pages, scripts or models.
package let repositoryRoot = URL(filePath: #filePath).appending(path: "../../../..").standardized
